package trim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/platform/retry"
)

// electionMax is how long Delete keeps trying the partitions that have no leader.
const electionMax = 10 * time.Second

// Delete moves the log start offsets of the topic with a name and an id. It may be repeated after a failure of some partitions.
func Delete(ctx context.Context, c *client.Cluster, name string, id kadm.TopicID, starts map[int32]int64) error {
	pending, results, began := maps.Clone(starts), map[int32]error{}, time.Now()
	for backoff, round := (retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}), 0; len(pending) > 0; round++ {
		topic, err := find(ctx, c, name)
		switch {
		case err == nil && topic.ID != id:
			return refusef(ErrReplaced, "topic %s was deleted and created again; nothing is deleted from the new one", name)
		case err != nil && round == 0:
			return err
		case err != nil:
			return summarize(name, results, len(starts))
		}
		for partition, err := range ask(ctx, c, topic, pending) {
			results[partition] = err
			if !isTemporary(err) {
				delete(pending, partition)
			}
		}
		if len(pending) == 0 || time.Since(began) > electionMax || retry.Sleep(ctx, backoff.Delay(round)) != nil {
			break
		}
	}
	err := summarize(name, results, len(starts))
	return cmp.Or(explainRefusal(ctx, c, name, err), err)
}

// isTemporary reports whether an error is a retriable one of Kafka's, or that of a connection.
func isTemporary(err error) bool {
	return err != nil && (kerr.IsRetriable(err) || !errors.As(err, new(*kerr.Error)))
}

// ask sends DeleteRecords to each leader once, and returns every partition's result. kgo could split one request among the
// leaders, but would drop the topic's id.
func ask(ctx context.Context, c *client.Cluster, topic kadm.TopicDetail, starts map[int32]int64) map[int32]error {
	results, byLeader := map[int32]error{}, map[int32][]kmsg.DeleteRecordsRequestTopicPartition{}
	for partition, start := range starts {
		switch p, ok := topic.Partitions[partition]; {
		case !ok:
			results[partition] = client.Explain(kerr.InvalidRequest, "the topic has no such partition")
		case p.Leader < 0:
			results[partition] = client.Explain(kerr.LeaderNotAvailable, "it has no leader")
		default:
			byLeader[p.Leader] = append(byLeader[p.Leader], kmsg.DeleteRecordsRequestTopicPartition{Partition: partition, Offset: start})
		}
	}
	var asking sync.WaitGroup
	var mu sync.Mutex
	for leader, partitions := range byLeader {
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic.Topic, Partitions: partitions}}
		req.Topics[0].UnknownTags.Set(extension.TrimmedTopicTag, topic.ID[:])
		asking.Go(func() {
			resp, err := req.RequestWith(ctx, c.Broker(leader))
			mu.Lock()
			defer mu.Unlock()
			for _, p := range partitions {
				results[p.Partition] = cmp.Or[error](err, kerr.UnknownServerError)
			}
			if err == nil && len(resp.Topics) == 1 {
				for _, p := range resp.Topics[0].Partitions {
					results[p.Partition] = kerr.ErrorForCode(p.ErrorCode)
				}
			}
		})
	}
	asking.Wait()
	return results
}

// summarize counts the results that are errors, and wraps the first. It returns nil if there is none.
func summarize(topic string, results map[int32]error, planned int) error {
	failed := slices.DeleteFunc(slices.Sorted(maps.Keys(results)), func(partition int32) bool { return results[partition] == nil })
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("trim %s: %d of %d partitions failed; partition %d: %w", topic, len(failed), planned, failed[0], results[failed[0]])
}
