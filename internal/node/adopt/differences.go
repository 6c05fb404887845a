package adopt

import (
	"fmt"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/config"
)

// kafka4 is the level of metadata.version 4.0-IV0.
const kafka4 = 22

// changedDefaults lists the topic settings whose default in chronik rejects records that Kafka's default accepts.
var changedDefaults = [...]struct {
	name    string
	applies func(*kraft.Cluster, *kraft.Topic) bool
	text    string
}{
	{
		"min.insync.replicas",
		func(_ *kraft.Cluster, t *kraft.Topic) bool { return len(t.Partitions[0].Replicas) > 1 },
		"Kafka's default is 1, and chronik's a majority of the replicas: acks=all needs both of two, and two of three. " +
			"Kafka's behaviour is min.insync.replicas=1",
	},
	{
		"message.timestamp.after.max.ms",
		func(c *kraft.Cluster, _ *kraft.Topic) bool { return c.MetadataVersion < kafka4 },
		"Kafka 3 has no limit, and chronik, like Kafka 4, rejects records whose time is more than an hour ahead. " +
			"Kafka 3's behaviour is log.message.timestamp.after.max.ms=9223372036854775807",
	},
}

// differences returns a line for each way in which the adopted cluster will behave differently from Kafka because a
// setting is left at its default.
func differences(c *config.Config, kafka *kraft.Cluster) (lines []string) {
	stored := make(map[meta.Resource]map[string]string)
	for _, r := range kafka.Records {
		if r, ok := r.(*meta.ConfigRecord); ok {
			if stored[r.Resource] == nil {
				stored[r.Resource] = make(map[string]string)
			}
			stored[r.Resource][r.Name] = r.Value
		}
	}
	layers := settings.Layers{
		Static: c.Static, BrokerDefault: stored[meta.Resource{Type: meta.BrokerResource}],
		Broker: stored[meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(c.NodeID))}],
	}
	for _, d := range changedDefaults {
		var topics []string
		for i := range kafka.Topics {
			t := &kafka.Topics[i]
			layers.Topic = stored[meta.Resource{Type: meta.TopicResource, Name: t.Name}]
			if e, _ := layers.TopicSetting(d.name); e.Source == settings.FromDefault && d.applies(kafka, t) {
				topics = append(topics, t.Name)
			}
		}
		if len(topics) > 0 {
			lines = append(lines, fmt.Sprintf("topics without %s, such as %s: %d. %s",
				d.name, topics[len(topics)-1], len(topics), d.text))
		}
	}
	return lines
}
