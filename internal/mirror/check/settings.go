package check

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/site"
)

const tiering = "remote.storage.enable"

// visibleTopicSettings are those whose values clients notice, and that are copied only if a topic sets them itself.
var visibleTopicSettings = []string{
	"message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "min.insync.replicas", "unclean.leader.election.enable",
}

// visibleBrokerSettings are those whose values clients notice, and that no topic has.
var visibleBrokerSettings = []string{
	"auto.create.topics.enable", "delete.topic.enable", "group.max.session.timeout.ms", "group.min.session.timeout.ms", "num.partitions",
	"offset.metadata.max.bytes", "offsets.retention.minutes", "transaction.max.timeout.ms", "transactional.id.expiration.ms",
}

// layers returns the sources of settings on this node.
func (c *checker) layers() settings.Layers {
	return c.Image().TopicLayers(&meta.Topic{}, c.Node, c.Static)
}

// compareTopics compares each topic's settings with those that it would have here.
func (c *checker) compareTopics(ctx context.Context) {
	found, failures := c.Settings(ctx, c.topicNames())
	for _, t := range c.topics {
		c.failed(failures[t.Name], need{"topics' settings", "DESCRIBE_CONFIGS on the topics", mirrorjob.Problem, "they do not come along"}, t.Name)
		here := c.layers()
		here.ReplicationFactor = t.ReplicationFactor
		var left map[string]string
		here.Topic, left = follow.Preview(found[t.Name], here, c.spec.Settings)
		for _, name := range slices.Sorted(maps.Keys(left)) {
			c.add(mirrorjob.Warning, leftOut, fmt.Sprintf("The setting %.100s does not come along (%.200s)", name, left[name]), "", t.Name)
		}
		tiered, _ := here.TopicSetting(tiering)
		t.tieredHere = tiered.Value == "true"
		for _, s := range found[t.Name] {
			t.tieredThere = t.tieredThere || s.Name == tiering && s.Value == "true"
			if _, overridden := c.spec.Settings[s.Name]; overridden || left[s.Name] != "" || !slices.Contains(visibleTopicSettings, s.Name) {
				continue
			}
			if ours, _ := here.TopicSetting(s.Name); ours.Normalize(ours.Value) != ours.Normalize(s.Value) {
				c.add(mirrorjob.Warning, ofSettings, fmt.Sprintf("%s is %.80s at the source, and would be %s here", s.Name, s.Value, ours.Value),
					"this cluster's default applies; if clients rely on the source's value, give it with --set", t.Name)
			}
		}
		if t.tieredThere {
			c.add(mirrorjob.Warning, ofSize, "Topics are tiered at the source. Their old records are read slowly, and their sizes are estimates", "", t.Name)
		}
	}
}

// compareBrokers compares the settings of one of the source's brokers with this node's.
func (c *checker) compareBrokers(ctx context.Context) {
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(c.broker))}}
	resp, err := site.Ask[*kmsg.DescribeConfigsResponse](ctx, c.Mirror, r)
	var all []kmsg.DescribeConfigsResponseResourceConfig
	if err == nil && len(resp.Resources) > 0 {
		all, err = resp.Resources[0].Configs, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	c.failed(err, need{"brokers' settings", "DESCRIBE_CONFIGS on the cluster", mirrorjob.Note, "they are not compared"})
	here := c.layers()
	for _, s := range all {
		if s.Value == nil || *s.Value == "" {
			continue
		}
		switch ours, known := here.BrokerSetting(s.Name); {
		case known && slices.Contains(visibleBrokerSettings, s.Name) && ours.Value != *s.Value:
			c.add(mirrorjob.Warning, ofSettings, "Brokers' settings do not come along, and some differ", "set those here that clients rely on",
				fmt.Sprintf("%s (%.80s there, %s here)", s.Name, *s.Value, ours.Value))
		case s.Source == kmsg.ConfigSourceDefaultConfig:
		case s.Name == "sasl.enabled.mechanisms" && strings.Contains(*s.Value, "GSSAPI"):
			c.add(mirrorjob.Note, leftOut, "The source offers Kerberos, and keytabs do not come along",
				"give each node a principal for its host, and the source's sasl.kerberos.principal.to.local.rules")
		case isPlugin(s.Name, *s.Value):
			c.add(mirrorjob.Warning, leftOut, "The source's brokers run plug-ins, and chronik runs no Java classes", "see whether clients rely on them",
				fmt.Sprintf("%s=%.200s", s.Name, *s.Value))
		}
	}
}

// isPlugin reports whether a broker's setting names a class that is not part of Kafka.
func isPlugin(name, value string) bool {
	return (strings.HasSuffix(name, ".class") || strings.HasSuffix(name, ".class.name")) &&
		!strings.HasPrefix(value, "org.apache.kafka.") && !strings.HasPrefix(value, "kafka.")
}
