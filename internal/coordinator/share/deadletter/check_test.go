package deadletter

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Each state of a topic is tried with a name that has the default prefix, and with a team's own.
func TestWhatIsReportedAndWhatIsRefused(t *testing.T) {
	type outcome int
	const (
		written   outcome = iota
		notYet            // refused only without the prefix
		neverEver         // always refused
	)
	f := func(own map[string]string, mirror model.MirrorPhase, copies bool, want outcome, words string) {
		t.Helper()
		for _, name := range []string{"dlq.a", "team.a"} {
			records := []meta.Record{&meta.VersionRecord{Version: meta.Newest}}
			if own != nil {
				records = append(records, &meta.TopicRecord{ID: model.TopicID{1}, Name: name})
			}
			for setting, value := range own {
				records = append(records, &meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: name}, Name: setting, Value: value})
			}
			image, err := meta.Build(records...)
			require.NoError(t, err)
			if mirror != 0 {
				image.Topics.ByName(name).Mirror = &meta.TopicMirror{Name: "m", Phase: mirror}
			}
			view, rules := View{Image: image}, settings.DeadLetter{Topic: name, Prefix: "dlq.", CopyRecord: copies}
			problem, refusal := view.Check(rules), view.Refusal(rules)
			if (problem == nil) != (want == written) || problem != nil && !strings.Contains(problem.Reason, words) ||
				(refusal != nil) != (want == neverEver || want == notYet && name == "team.a") {
				t.Errorf("%s with %v: %v is reported, and %v refused", name, own, problem, refusal)
			}
		}
	}
	with := func(name, value string) map[string]string {
		return map[string]string{enableSetting: "true", name: value}
	}
	enabled := with("retention.ms", "1000")
	f(enabled, 0, false, written, "")
	f(nil, 0, false, notYet, "there is no topic")
	f(map[string]string{}, 0, false, notYet, "needs "+enableSetting)
	f(enabled, model.MirrorFollowing, false, notYet, "the mirror m")
	f(enabled, model.MirrorHeld, false, written, "") // the letters wait for the promotion
	f(enabled, model.MirrorPromoted, false, written, "")
	f(with("cleanup.policy", "compact,delete"), 0, false, neverEver, "compacted")
	f(with("cleanup.policy", "compact"), 0, true, written, "")
	f(with("max.message.bytes", "100"), 0, false, neverEver, "max.message.bytes")
	f(with("value.schema.validation", "payload"), 0, true, written, "") // dead letters are not validated
}

func TestNamesThatAreRefused(t *testing.T) {
	view := View{Image: &meta.Image{}}
	for words, rules := range map[string]settings.DeadLetter{
		"not a topic's name": {Topic: "dlq.a,dlq.b", Prefix: "dlq.", AutoCreate: true},
		"internal":           {Topic: "__a", AutoCreate: true},
		"name.prefix":        {Topic: "team.a", Prefix: "dlq.", PrefixRequired: true},
		"there is no topic":  {Topic: "team.a", Prefix: "dlq.", AutoCreate: true},
	} {
		if problem := view.Refusal(rules); problem == nil || !strings.Contains(problem.Reason, words) {
			t.Errorf("%+v: %v", rules, problem)
		}
	}
}
