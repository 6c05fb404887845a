package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Replicas is an assignment of replicas, by topic and partition.
type Replicas map[string]map[int32][]int32

// Move starts reassignments, and retries until ctx ends. Nil replicas cancel a partition's reassignment. AwaitMoved waits
// for completion. A failed request may still have taken effect.
func (a *Admin) Move(ctx context.Context, to Replicas) error {
	err := withRetries(ctx, func(asked context.Context) error {
		answers, err := a.admin.AlterPartitionAssignments(asked, kadm.AlterPartitionAssignmentsReq(to))
		if err != nil {
			return err
		}
		for _, answer := range answers.Sorted() {
			if answer.Err != nil && !errors.Is(answer.Err, kerr.NoReassignmentInProgress) {
				return fmt.Errorf("%s-%d: %w", answer.Topic, answer.Partition, answer.Err)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("move partitions: %w", err)
	}
	return nil
}

// AwaitMoved waits until the topics have no reassignments. Unlike Partitions, it asks the controller.
func (a *Admin) AwaitMoved(ctx context.Context, topics Sizes) error {
	set := topics.set()
	return withRetries(ctx, func(asked context.Context) error {
		list, err := a.admin.ListPartitionReassignments(asked, set)
		if err != nil {
			return err
		}
		var moving []string
		for _, r := range list.Sorted() {
			if len(r.AddingReplicas)+len(r.RemovingReplicas) > 0 {
				moving = append(moving, fmt.Sprintf("%s-%d: of %v, %v come and %v go", r.Topic, r.Partition,
					r.Replicas, r.AddingReplicas, r.RemovingReplicas))
			}
		}
		if len(moving) > 0 {
			return errors.New("still moving: " + strings.Join(moving, "; "))
		}
		return nil
	})
}

// ElectPreferred triggers a preferred leader election for the topics, and returns how many partitions changed their leader.
func (a *Admin) ElectPreferred(ctx context.Context, topics Sizes) (elected int, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	results, err := a.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, topics.set())
	if err != nil {
		return 0, err
	}
	for _, topic := range results {
		for _, r := range topic {
			if r.Err == nil {
				elected++
			}
		}
	}
	return elected, nil
}

// Sizes are the numbers of topics' partitions.
type Sizes map[string]int32

// Sizes returns the partition counts of all topics, including internal ones. It retries until ctx ends.
func (a *Admin) Sizes(ctx context.Context) (Sizes, error) {
	var sizes Sizes
	err := withRetries(ctx, func(asked context.Context) error {
		list, err := a.Partitions(asked)
		sizes = Sizes{}
		for _, p := range list {
			sizes[p.Topic]++
		}
		return err
	})
	return sizes, err
}

// set lists all partitions explicitly, because kadm sends no request for an empty set.
func (s Sizes) set() kadm.TopicsSet {
	var set kadm.TopicsSet
	for topic, partitions := range s {
		for p := range partitions {
			set.Add(topic, p)
		}
	}
	return set
}
