package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
)

// pollTimeout bounds a request that is repeated soon anyway.
const pollTimeout = 2 * time.Second

// Starts returns the starts of those partitions of a topic whose leaders answer.
func (a *Admin) Starts(ctx context.Context, topic string) map[int32]int64 {
	return offsets(ctx, topic, a.admin.ListStartOffsets)
}

// LocalStarts returns the offsets below which records are read from the object store.
func (a *Admin) LocalStarts(ctx context.Context, topic string) map[int32]int64 {
	return offsets(ctx, topic, a.admin.ListLocalLogStartOffsets)
}

// Topics returns all topics, with the coordinators' own, or none if no node answers.
func (a *Admin) Topics(ctx context.Context) []kadm.TopicDetail {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	topics, _ := a.admin.ListTopicsWithInternal(ctx) // nodes may be down
	return topics.Sorted()
}

// Ends returns the high watermarks of those partitions of a topic whose leaders answer.
func (a *Admin) Ends(ctx context.Context, topic string) map[int32]int64 {
	return offsets(ctx, topic, a.admin.ListEndOffsets)
}

func offsets(ctx context.Context, topic string, list func(context.Context, ...string) (kadm.ListedOffsets, error)) map[int32]int64 {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	listed, _ := list(ctx, topic) // on an error it still has the partial results
	told := map[int32]int64{}
	listed.Each(func(l kadm.ListedOffset) {
		if l.Err == nil && l.Partition >= 0 {
			told[l.Partition] = l.Offset
		}
	})
	return told
}

// DeleteRecords deletes a partition's records below an offset.
func (a *Admin) DeleteRecords(ctx context.Context, topic string, partition int32, below int64) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var to kadm.Offsets
	to.AddOffset(topic, partition, below, -1)
	answers, err := a.admin.DeleteRecords(ctx, to)
	if err != nil {
		return err
	}
	answer, ok := answers.Lookup(topic, partition)
	if !ok {
		return fmt.Errorf("no answer for %s-%d", topic, partition)
	}
	return answer.Err
}

// Set changes a setting of a topic.
func (a *Admin) Set(ctx context.Context, topic, setting, value string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answers, err := a.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: setting, Value: &value}}, topic)
	if err != nil {
		return err
	}
	answer, err := answers.On(topic, nil)
	return errors.Join(err, answer.Err)
}

// Grow adds partitions to a topic until it has so many.
func (a *Admin) Grow(ctx context.Context, topic string, partitions int) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answers, err := a.admin.UpdatePartitions(ctx, partitions, topic)
	return errors.Join(err, answers.Error())
}

// DeleteTopic deletes a topic.
func (a *Admin) DeleteTopic(ctx context.Context, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err := a.admin.DeleteTopic(ctx, topic)
	return err
}

// Undelete brings a topic back if it is deleted, and tries until ctx ends.
func (a *Admin) Undelete(ctx context.Context, topic string) error {
	return withRetries(ctx, func(asked context.Context) error {
		// The controller answers this, whereas another node may not know of the deletion yet.
		answers, err := a.admin.ValidateCreateTopics(asked, 1, 1, nil, topic)
		if err != nil || errors.Is(answers[topic].Err, kerr.TopicAlreadyExists) {
			return err
		}
		kept, err := client.SoftDeletedTopics(asked, a.client)
		if err != nil {
			return err
		}
		for _, k := range kept {
			if k.Name == topic {
				return client.Undelete(asked, a.client, topic, k.ID)
			}
		}
		return errors.Join(errors.New("it is neither there nor kept"), answers[topic].Err)
	})
}

// MakeLeader reassigns all partitions of the topics to the replicas in order, and waits until the first leads them. It
// returns the topics' sizes.
func (a *Admin) MakeLeader(ctx context.Context, order []int, topics []string) (Sizes, error) {
	sizes, err := a.Sizes(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(sizes, func(topic string, _ int32) bool { return !slices.Contains(topics, topic) })
	if len(sizes) != len(topics) {
		return nil, fmt.Errorf("of the topics %v there are only %v", topics, sizes)
	}
	to := Replicas{}
	for topic, partitions := range sizes {
		to[topic] = map[int32][]int32{}
		for p := range partitions {
			for _, node := range order {
				to[topic][p] = append(to[topic][p], int32(node))
			}
		}
	}
	if err := a.Move(ctx, to); err != nil {
		return nil, err
	}
	return sizes, withRetries(ctx, func(asked context.Context) error {
		if _, err := a.ElectPreferred(asked, sizes); err != nil {
			return err
		}
		return a.await(asked, func(p Partition) bool { return sizes[p.Topic] == 0 || p.Leader == order[0] })
	})
}
