package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// propagationTimeout is how long a change may take to reach all brokers. A broker that is down must not block a command.
	propagationTimeout = time.Second
	propagationPoll    = 5 * time.Millisecond
)

// ExistingTopics describes topics that must all exist. Without names it describes all but the internal ones.
func (c *Cluster) ExistingTopics(ctx context.Context, names ...string) (kadm.TopicDetails, error) {
	topics, err := c.ListTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("look up topics: %w", err)
	}
	for _, t := range topics.Sorted() {
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return nil, Explain(t.Err, fmt.Sprintf("there is no topic %q", t.Topic))
		}
		if t.Err != nil {
			return nil, fmt.Errorf("topic %q: %w", t.Topic, t.Err)
		}
	}
	return topics, nil
}

// TopicSettings returns all settings of a topic, sorted by name.
func (c *Cluster) TopicSettings(ctx context.Context, topic string) ([]kadm.Config, error) {
	all, err := c.DescribeTopicConfigs(ctx, topic)
	var found kadm.ResourceConfig
	if err == nil {
		found, err = all.On(topic, func(r *kadm.ResourceConfig) error { return Explain(r.Err, r.ErrMessage) })
	}
	if err != nil {
		return nil, fmt.Errorf("settings of topic %s: %w", topic, err)
	}
	slices.SortFunc(found.Configs, func(a, b kadm.Config) int { return cmp.Compare(a.Key, b.Key) })
	return found.Configs, nil
}

// BatchBytesMax returns the size limit for a producer's batches, which is the topic's max.message.bytes. It is kgo's default for a
// user who may write, but may not describe the topic's settings.
func (c *Cluster) BatchBytesMax(ctx context.Context, topic string) int {
	settings, _ := c.TopicSettings(ctx, topic)
	for _, s := range settings {
		if limit, err := strconv.Atoi(s.MaybeValue()); err == nil && s.Key == "max.message.bytes" {
			return max(limit, 512) // kgo's minimum
		}
	}
	return 1_000_012
}

// TopicPartitions describes a topic's partitions in order. Unlike Metadata, it includes the eligible leader replicas.
func (c *Cluster) TopicPartitions(ctx context.Context, topic string) (all []kmsg.DescribeTopicPartitionsResponseTopicPartition, _ error) {
	ask := kmsg.NewPtrDescribeTopicPartitionsRequest()
	ask.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}
	for {
		answer, err := ask.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		before := len(all)
		for _, t := range answer.Topics {
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
				return nil, fmt.Errorf("topic %q: %w", topic, err)
			}
			all = append(all, t.Partitions...)
		}
		if answer.NextCursor == nil || len(all) == before {
			return all, nil
		}
		ask.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: topic, Partition: answer.NextCursor.Partition}
	}
}

// AwaitPartitions waits briefly until every broker reports the wanted number of partitions for each topic, 0 for a
// deleted one. The user's next command may ask any broker, and should see this command's change.
func (c *Cluster) AwaitPartitions(ctx context.Context, want map[string]int32) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	brokers, err := c.ListBrokers(ctx)
	if err != nil || len(want) == 0 {
		return
	}
	request := kmsg.NewPtrMetadataRequest()
	for name := range want {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	lags := func(t kmsg.MetadataResponseTopic) bool {
		return t.Topic != nil && len(t.Partitions) != int(want[*t.Topic])
	}
	for len(brokers) > 0 && ctx.Err() == nil {
		if answer, err := request.RequestWith(ctx, c.Broker(brokers[0].NodeID)); err == nil && slices.ContainsFunc(answer.Topics, lags) {
			<-time.After(propagationPoll)
		} else {
			brokers = brokers[1:]
		}
	}
}

// Explain returns err with the broker's message as its text, or err itself if the message is empty.
func Explain(err error, message string) error {
	if err != nil && message != "" {
		return explainedError{err, message}
	}
	return err
}

// explainedError replaces the text of an error, which errors.Is still finds.
type explainedError struct {
	cause   error
	message string
}

func (e explainedError) Error() string { return e.message }
func (e explainedError) Unwrap() error { return e.cause }

// Reassignment is a partition's reassignment that has not finished.
type Reassignment = kmsg.ListPartitionReassignmentsResponseTopicPartition

// Reassigning returns the partitions that are being reassigned. It does not use kadm, which cannot list all
// reassignments: it sends nothing for an empty list.
func (c *Cluster) Reassigning(ctx context.Context) (map[model.TopicPartition]Reassignment, error) {
	return ReassigningAt(ctx, c)
}

// ReassigningAt is like Cluster.Reassigning, but sends the request to the given node.
func ReassigningAt(ctx context.Context, node kmsg.Requestor) (map[model.TopicPartition]Reassignment, error) {
	answer, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, node)
	if err == nil {
		err = ResponseError(answer.ErrorCode, answer.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("list the partition reassignments: %w", err)
	}
	moving := make(map[model.TopicPartition]Reassignment)
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			moving[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}] = p
		}
	}
	return moving, nil
}

// ErrNoSoftDeletion means that a cluster is Kafka.
const ErrNoSoftDeletion NeedsChronik = "this cluster does not keep deleted topics, since it is Apache Kafka"

// SoftDeletedTopics asks one node for the cluster's soft-deleted topics, the oldest first.
func SoftDeletedTopics(ctx context.Context, node kmsg.Requestor) (kept []model.SoftDeletedTopic, err error) {
	told, err := taggedMetadata(ctx, node, extension.SoftDeletedTopicsTag, &kept)
	if err == nil && !told {
		err = ErrNoSoftDeletion
	}
	return kept, err
}

// Erased has the highest offset that a user has given to DeleteRecords, by topic and partition. Only topics that were mirrored
// record it.
type Erased map[string]map[model.Partition]model.Offset

// Erasures asks one node what users have erased. The result is nil if that is unknown, as at Kafka.
func Erasures(ctx context.Context, node kmsg.Requestor) (erased Erased, err error) {
	_, err = taggedMetadata(ctx, node, extension.ErasuresTag, &erased)
	return erased, err
}

// taggedMetadata asks for a tagged field of Metadata, and decodes its JSON. It reports whether the node has the field.
func taggedMetadata(ctx context.Context, node kmsg.Requestor, wanted uint32, into any) (told bool, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	req.UnknownTags.Set(wanted, nil)
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return false, err
	}
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wanted {
			told, err = true, json.Unmarshal(value, into)
		}
	})
	return told, err
}

// Undelete restores a soft-deleted topic. Its leaders may not be elected yet when it returns.
func Undelete(ctx context.Context, cluster kmsg.Requestor, name, id string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: extension.UndeleteSetting, Value: &id}},
	}}
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return fmt.Errorf("the answer is about %d topics", len(resp.Topics))
	}
	return ResponseError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}
