package settings

import (
	"slices"
	"strings"
	"testing"
)

func TestUnknownSettingsThatAreStoredAreDescribed(t *testing.T) {
	stored := map[string]string{"no.such": "1"}
	l := Layers{Topic: stored, Group: stored, Broker: stored, BrokerDefault: map[string]string{"no.such": "2"}}
	for source, all := range map[Source][]Effective{FromTopic: l.TopicSettings(), FromGroup: l.GroupSettings(),
		FromBroker: l.AllBrokerSettings()} {
		all = slices.DeleteFunc(all, func(e Effective) bool { return !strings.HasPrefix(e.Name, "no.") })
		if len(all) != 1 || all[0].Source != source || !all[0].Sensitive || all[0].Update == ReadOnly {
			t.Fatalf("from %d: %+v", source, all)
		}
		if want := (Synonym{"no.such", "2", FromBrokerDefault}); source == FromBroker && !slices.Contains(all[0].Synonyms, want) {
			t.Errorf("the synonyms are %v", all[0].Synonyms)
		}
	}
}
