//go:build linux

package load

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// skimEvery is about as long as a change of leaders takes.
	skimEvery = 50 * time.Millisecond
	// skimTimeout bounds one turn, so that a node that is cut off is left soon.
	skimTimeout = time.Second
	// skimFetchEvery is how many turns there are for each that fetches.
	skimFetchEvery = 10
	skimBytes      = 256 << 10
)

// StartSkimming runs the client that a Load has for the observer, until stop is called.
func StartSkimming(ctx context.Context, o Options) (stop func() error) {
	p, ctx := newPhase(ctx)
	p.start(func() error { return skim(ctx, o) })
	return p.end
}

// skim asks what the other clients do not, until ctx ends: each node in turn for the Metadata of all topics, as kafka-go does, and the
// leaders for the beginnings of the operated topics, which compaction and retention work on. The run's observer judges the answers.
func skim(ctx context.Context, o Options) error {
	client, err := o.client(kgo.ClientID("skimmer"), kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer client.Close()
	for turn := 0; retry.Sleep(ctx, skimEvery) == nil; turn++ {
		asked, cancel := context.WithTimeout(ctx, skimTimeout)
		all, err := kmsg.NewPtrMetadataRequest().RequestWith(asked, client.SeedBrokers()[turn%len(o.Bootstrap)])
		if err == nil && turn%skimFetchEvery == 0 {
			for _, t := range all.Topics {
				if slices.Contains(history.Operated(), *t.Topic) && len(t.Partitions) > 0 {
					p := t.Partitions[turn/skimFetchEvery%len(t.Partitions)]
					skimPartition(asked, client.Broker(int(p.Leader)), *t.Topic, p.Partition)
				}
			}
		}
		cancel()
	}
	return nil
}

// skimPartition fetches from offset 0 in the first node's rack, as a consumer that retention may have passed. Then it fetches from the
// log's start, in kafka-go's version and in a later one.
func skimPartition(ctx context.Context, leader *kgo.Broker, topic string, partition int32) {
	fetch := func(version int16, offset int64, rack string) {
		r, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, skimBytes
		r.Rack, r.Topics = rack, []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		_, _ = leader.Request(ctx, versioned{r, version})
	}
	fetch(lastFetchByName, 0, "rack-1")
	if start, err := (Options{Topic: topic}).offsetAt(ctx, leader, partition, earliest); err == nil {
		fetch(kafkaGosFetch, start, "")
		fetch(lastFetchByName, start, "")
	}
}
