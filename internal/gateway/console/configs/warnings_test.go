package configs

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/kafka/settings"
)

func layerOf(assignment, from string) configs.Layer {
	name, value, set := strings.Cut(assignment, "=")
	if !set {
		return configs.Layer{Name: name, Origin: from}
	}
	return configs.Layer{Name: name, Value: &value, Origin: from}
}

// A warning comes where records are lost or refused, and only there.
func TestWarnings(t *testing.T) {
	f := func(of topic, before, after, want string) {
		t.Helper()
		e, s := effect{}, step{Before: layerOf(before, ""), After: layerOf(after, "")}
		e.CheckSetting(s.After.Name, s.Before.Value, s.After.Value)
		err := e.checkTopic(of, s)
		if got := strings.Join(e.Warnings, " "); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("warnings %q, error %v; want %q", got, err, want)
		}
	}
	plain, compacted := topic{}, topic{others: map[string]string{"cleanup.policy": "compact"}}
	f(plain, "log.retention.hours=168", "retention.ms=3600000", "older than")
	f(plain, "log.retention.hours=168", "log.retention.ms=604800000", "")
	f(plain, "retention.ms=-1", "log.retention.hours=168", "older than")
	f(plain, "retention.ms=1000", "retention.ms=-1", "")
	f(compacted, "retention.ms=-1", "retention.ms=1", "")
	f(plain, "log.retention.bytes=-1", "retention.bytes=0", "oldest records")
	f(plain, "cleanup.policy=delete", "cleanup.policy=compact,delete", "without a key are refused")
	f(plain, "cleanup.policy=compact", "log.cleanup.policy=delete", "even the newest")
	f(topic{others: map[string]string{"retention.ms": "-1"}}, "cleanup.policy=compact", "cleanup.policy=delete", "")
	f(compacted, "delete.retention.ms=2", "delete.retention.ms=1", "Tombstones")
	f(plain, "delete.retention.ms=2", "delete.retention.ms=1", "")
	f(plain, "message.max.bytes=2", "max.message.bytes=1", "refused")
	f(plain, "flush.messages", "flush.messages=1", "")
	f(plain, "flush.messages", "flush.messages=2", "power failure")
	f(plain, "unclean.leader.election.enable=false", "unclean.leader.election.enable=true", "lost for good")
	f(plain, "unclean.leader.election.enable=true", "unclean.leader.election.enable=false", "")
	f(plain, "delete.topic.grace.ms=10", "delete.topic.grace.ms=9", "deleted already")
	const tiered, deletes = "remote.storage.enable", "remote.log.delete.on.disable"
	f(plain, tiered+"=false", tiered+"=true", "")
	f(topic{others: map[string]string{deletes: "true"}}, tiered+"=true", tiered+"=false", "only in the object store")
	f(plain, "log."+tiered+"=true", "log."+tiered+"=false", "not copied")
	f(plain, deletes+"=false", deletes+"=true", "")

	inSync := func(n, of int) topic {
		return topic{partitions: []kmsg.MetadataResponseTopicPartition{{ISR: make([]int32, n), Replicas: make([]int32, of)}}}
	}
	const least = "min.insync.replicas"
	f(inSync(3, 3), least, least+"=2", "")
	f(inSync(3, 3), least, least+"=5", "Every replica")
	f(inSync(2, 3), least, least+"=3", "right now")
	f(inSync(3, 3), least, least+"=1", "minority")
	f(inSync(1, 1), least, least+"=2", "")
}

// Whichever origins have a value, the preview names the one that a broker would take.
func TestPreviewResolvesAsABrokerDoes(t *testing.T) {
	const name = "log.retention.ms"
	origins := []string{configs.Node, configs.Cluster, configs.Static}
	for present := range 1 << len(origins) {
		for changed, kind := range origins[:2] {
			for _, value := range []*string{nil, new("new")} {
				given := []map[string]string{{}, {}, {}}
				var layers []configs.Layer
				for i, from := range origins {
					if present&(1<<i) != 0 {
						given[i][name] = from
						layers = append(layers, layerOf(name+"="+from, from))
					}
				}
				delete(given[changed], name)
				if value != nil {
					given[changed][name] = *value
				}
				want, _ := settings.Layers{Broker: given[0], BrokerDefault: given[1], Static: given[2]}.BrokerSetting(name)
				got := change{owner{Kind: kind}, name, value}.after(append(layers, layerOf("log.retention.hours=168", configs.Default)))
				if *got.Value != want.Synonyms[0].Value {
					t.Errorf("a change of the %s leaves %v: got %s", kind, given, *got.Value)
				}
			}
		}
	}
}

func TestANodeWithoutANameIsNotTheCluster(t *testing.T) {
	if _, err := (owner{Kind: configs.Node}).resource(); err == nil {
		t.Error("it is accepted")
	}
}
