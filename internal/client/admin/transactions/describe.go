// Package transactions describes transactional producers, finds hanging transactions (KIP-664) and aborts transactions,
// for the command line and the console. It starts no goroutines.
package transactions

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
)

// ErrUnknown is the error for an id that no coordinator has.
var ErrUnknown = errors.New("there is no transactional id")

// Listed is a transactional id as its coordinator lists it.
type Listed struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	ProducerID  int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"`
}

// Place is a partition that a transaction writes to.
type Place struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p Place) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// Set returns a set that contains only this partition.
func (p Place) Set() kadm.TopicsSet { return kadm.TopicsSet{p.Topic: {p.Partition: {}}} }

// Described is a transactional id with its last transaction.
type Described struct {
	Listed
	ProducerEpoch int16   `json:"producer_epoch"`
	TimeoutMillis int32   `json:"timeout_ms"`
	StartMillis   int64   `json:"start_time_ms"` // -1: none has begun
	Partitions    []Place `json:"partitions"`
}

// Describe fetches the state of a transactional id from its coordinator.
func Describe(ctx context.Context, c *client.Cluster, id string) (d Described, _ error) {
	all, err := c.DescribeTransactions(ctx, id)
	t, ok := all[id]
	if err != nil {
		return d, err
	}
	if !ok || errors.Is(t.Err, kerr.TransactionalIDNotFound) {
		return d, fmt.Errorf("%w %q; see chronik txn list", ErrUnknown, id)
	}
	d = Described{Listed{id, t.State, t.ProducerID, t.Coordinator}, t.ProducerEpoch, t.TimeoutMillis, t.StartTimestamp, []Place{}}
	for _, topic := range t.Topics.Sorted() {
		for _, p := range topic.Partitions {
			d.Partitions = append(d.Partitions, Place{topic.Topic, p})
		}
	}
	return d, t.Err
}
