package follow

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/mirror/site"
)

func TestOthersValidationIsReportedWithOurEquivalent(t *testing.T) {
	var theirs []site.Setting
	for name, value := range map[string]string{
		"confluent.value.schema.validation": "true", "confluent.key.schema.validation": "false", "redpanda.key.schema.id.validation": "true",
		"confluent.value.subject.name.strategy": "io.confluent.kafka.serializers.subject.RecordNameStrategy",
	} {
		theirs = append(theirs, site.Setting{Name: name, Value: value, Source: kmsg.ConfigSourceDynamicTopicConfig})
	}
	_, left := settingsFor(theirs, settings.Layers{}, map[string]string{"key.schema.validation": "id"})
	const want = "map[confluent.value.schema.validation:chronik's equivalent is --set value.schema.validation=id " +
		"confluent.value.subject.name.strategy:chronik's equivalent is --set value.subject.name.strategy=RecordNameStrategy]"
	if got := fmt.Sprint(left); got != want {
		t.Error(got)
	}
}

// A default that is equal today may be changed later, also while the source cannot be reached.
func TestANewDefaultDoesNotShortenTheRetentionOfACopy(t *testing.T) {
	theirs := []site.Setting{
		{Name: "retention.ms", Value: "604800000", Source: kmsg.ConfigSourceDefaultConfig},
		{Name: "compression.type", Value: "producer", Source: kmsg.ConfigSourceDefaultConfig},
	}
	wanted, _ := settingsFor(theirs, settings.Layers{}, nil)
	if got := fmt.Sprint(wanted); got != "map[retention.ms:604800000]" {
		t.Errorf("the copy's own settings are %s", got)
	}
}

func TestTheSourcesOtherLimitDoesNotShortenAnOwnRetention(t *testing.T) {
	theirs := []site.Setting{{Name: "retention.bytes", Value: "1000", Source: kmsg.ConfigSourceDynamicTopicConfig}}
	wanted, _ := settingsFor(theirs, settings.Layers{}, map[string]string{"retention.ms": "5000"})
	if got := fmt.Sprint(wanted); got != "map[retention.bytes:-1 retention.ms:5000]" {
		t.Errorf("the copy's own settings are %s", got)
	}
}

// values parses settings such as "a=1 b=2".
func values(text string) map[string]string {
	all := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(pair, "=")
		all[name] = value
	}
	return all
}

func TestEachSideKeepsItsOwnSettings(t *testing.T) {
	// ours and theirs are the topics' own settings. A ~ marks one that the source's topic inherits.
	f := func(s side, foreign, ours, theirs, want, wantKept string) {
		t.Helper()
		var atSource site.Settings
		for name, value := range values(theirs) {
			one := site.Setting{Name: name, Value: value, Source: kmsg.ConfigSourceDynamicTopicConfig}
			if name[0] == '~' {
				one.Name, one.Source = name[1:], kmsg.ConfigSourceStaticBrokerConfig
			}
			atSource = append(atSource, one)
		}
		s.foreign = withLimits(values(foreign))
		local := settings.Layers{Topic: values(ours), ReplicationFactor: 3, Static: values("log.retention.ms=100 remote.storage.url=s3://east")}
		wanted, skipped, kept := s.settings(atSource, local)
		if !maps.Equal(wanted, values(want)) || strings.Join(kept, " ") != wantKept || len(skipped) != len(kept) {
			t.Errorf("got %v, kept %v, and named %v", wanted, kept, skipped)
		}
		for name, reason := range skipped {
			if strings.HasSuffix(reason, "may delete records") && !strings.HasPrefix(name, "retention.") && name != "cleanup.policy" {
				t.Errorf("%s: %s", name, reason)
			}
		}
	}
	old, created, standby := side{primary: true, had: true}, side{primary: true}, side{had: true, guarded: []string{"retention.ms"}}

	// Nothing gets weaker.
	for weaker := range strings.FieldsSeq("min.insync.replicas=1 unclean.leader.election.enable=true flush.ms=1000 flush.messages=5 " +
		"retention.ms=5 retention.bytes=5 cleanup.policy=compact cleanup.policy=compact,delete segment.ms=5 local.retention.ms=5") {
		name, _, _ := strings.Cut(weaker, "=")
		f(old, "", "", weaker, "", name)
	}
	f(old, "", "min.insync.replicas=2", "", "min.insync.replicas=2", "")
	f(old, "", "min.insync.replicas=3", "", "min.insync.replicas=3", "min.insync.replicas")
	f(standby, "", "retention.ms=500", "retention.ms=5", "retention.ms=500", "retention.ms")

	// What users have changed on purpose arrives, but no override does.
	for change := range strings.FieldsSeq("min.insync.replicas=3 retention.ms=500 max.message.bytes=5000000 max.message.bytes=500 " +
		"value.schema.validation=id compression.type=zstd") {
		name, _, _ := strings.Cut(change, "=")
		f(old, "", "", change, change, "")
		f(old, change, "", change, "", name)
	}
	f(old, "", "flush.ms=1000 unclean.leader.election.enable=true", "flush.ms=0 unclean.leader.election.enable=false",
		"flush.ms=0 unclean.leader.election.enable=false", "")
	f(old, "max.message.bytes=500", "", "max.message.bytes=900", "max.message.bytes=900", "")
	f(old, "", "value.schema.validation=id", "", "", "")
	f(old, "retention.ms=5", "retention.bytes=9", "retention.ms=5 retention.bytes=-1", "retention.bytes=9", "retention.bytes retention.ms")
	f(standby, "", "retention.ms=500", "retention.ms=900", "retention.ms=900", "")
	f(standby, "", "min.insync.replicas=3", "min.insync.replicas=1 ~retention.ms=100", "min.insync.replicas=1 retention.ms=100", "")

	f(old, "", "flush.ms=1000", "~flush.ms=0", "", "")
	f(old, "", "flush.ms=1000", "~flush.ms=5000", "flush.ms=1000", "flush.ms")

	// An fsync of every batch has two spellings.
	f(side{had: true, guarded: []string{"flush.messages"}}, "", "", "flush.messages=1", "flush.messages=1", "")
	f(old, "", "flush.messages=1", "", "flush.messages=1", "")

	// Defaults stay inherited.
	f(old, "", "", "retention.ms=100 cleanup.policy=delete compression.type=producer", "", "")
	f(old, "", "", "~compression.type=zstd", "", "compression.type")
	f(created, "", "", "~retention.ms=5 ~cleanup.policy=delete", "", "retention.ms")

	// A topic that was created at the standby gets what its applications need, and this cluster's durability.
	const needed = "cleanup.policy=compact retention.ms=5"
	f(created, "", "", needed+" min.insync.replicas=1", needed, "min.insync.replicas")
	f(created, "", "", "cleanup.policy=delete min.insync.replicas=2", "cleanup.policy=delete min.insync.replicas=2", "")
	f(created, "", "", "~retention.ms=500 ~max.message.bytes=5000000", "retention.ms=500 max.message.bytes=5000000", "")
	f(created, "retention.ms=5", "", "retention.ms=5", "", "retention.ms")
	f(created, "retention.ms=-1", "", "retention.ms=-1", "retention.ms=-1", "")

	// This side's operator has the last word.
	old.released = []string{"min.insync.replicas"}
	f(old, "min.insync.replicas=1", "", "min.insync.replicas=1", "min.insync.replicas=1", "")
	created.overrides = values("min.insync.replicas=1")
	f(created, "", "", "min.insync.replicas=3", "min.insync.replicas=1", "")
}

func TestSmallerSegmentsComeAlongWithARetentionBySize(t *testing.T) {
	for limit, want := range map[string]string{"2000000": "1048576", "-1": ""} {
		theirs := site.Settings{{Name: "retention.bytes", Value: limit}, {Name: "segment.bytes", Value: "1048576"}}
		if wanted, _ := settingsFor(theirs, settings.Layers{}, nil); wanted["segment.bytes"] != want {
			t.Errorf("with retention.bytes=%s the topic gets %v", limit, wanted)
		}
	}
}

func TestEachClusterPrefersItsOwnRacks(t *testing.T) {
	theirs := []site.Setting{{Name: settings.PreferredLeaderRacks, Value: "east-1", Source: kmsg.ConfigSourceDynamicTopicConfig}}
	for _, own := range []map[string]string{{}, {settings.PreferredLeaderRacks: "west-1"}} {
		wanted, skipped := settingsFor(theirs, settings.Layers{Topic: own}, nil)
		if fmt.Sprint(wanted) != fmt.Sprint(own) || len(skipped) > 0 {
			t.Errorf("with %v, the copy gets %v and lacks %v", own, wanted, skipped)
		}
	}
}
