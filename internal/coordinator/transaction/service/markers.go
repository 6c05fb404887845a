package service

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// markersRequest asks a node to write a transaction's markers to partitions that it leads.
type markersRequest struct {
	Producer   transaction.Producer
	Commit     bool
	Raised     bool
	Txn        producers.TxnID
	Partitions []markerTarget
}

// markerTarget is a partition with the leader epoch that the coordinator knows. A leader in a later epoch refuses the marker.
type markerTarget struct {
	Name  model.TopicPartition
	Epoch model.LeaderEpoch
	// Topic distinguishes the partition from one of a later topic with that name; zero matches any.
	Topic model.TopicID
}

// markersResponse says for each partition of the request, in order, whether it has its marker.
type markersResponse []bool

// HandleMarkers serves membership.KindMarkersByID.
func (c *Coordinator) HandleMarkers(ctx context.Context, body []byte) ([]byte, error) {
	m, err := decodeMarkers(body)
	if err != nil {
		return nil, err
	}
	return encodeMarkersResponse(c.writeMarkers(ctx, m)), nil
}

// writeMarkers writes markers to partitions that this node leads, and returns when they are committed.
func (c *Coordinator) writeMarkers(ctx context.Context, m markersRequest) markersResponse {
	done := make(markersResponse, len(m.Partitions))
	waits := make([]func() error, len(m.Partitions))
	var owned sync.WaitGroup
	var push partition.Push
	for i, p := range m.Partitions {
		marker := partition.Marker{
			Producer: m.Producer.ID, ProducerEpoch: m.Producer.Epoch, CoordinatorEpoch: m.Txn.CoordinatorEpoch,
			Commit: m.Commit, Raised: m.Raised, Txn: m.Txn, Epoch: p.Epoch,
		}
		if c.options.Owners[p.Name.Topic] != nil { // it appends and waits in one call
			owned.Go(func() { done[i] = c.isWritten(p.Name, c.appendMarker(ctx, p.Name, p.Topic, marker)()) })
			continue
		}
		marker.Push = &push
		waits[i] = c.appendMarker(ctx, p.Name, p.Topic, marker)
	}
	push.Send()
	for i, wait := range waits {
		if wait != nil {
			done[i] = c.isWritten(m.Partitions[i].Name, wait())
		}
	}
	owned.Wait()
	return done
}

// isWritten reports whether err is nil, and logs it otherwise.
func (c *Coordinator) isWritten(name model.TopicPartition, err error) bool {
	if err != nil {
		c.logger.Debug("a marker is not written", "partition", name, "error", err)
	}
	return err == nil
}

// appendMarker appends a marker, and returns a function that waits until it is committed. topic may be zero.
func (c *Coordinator) appendMarker(ctx context.Context, name model.TopicPartition, topic model.TopicID, m partition.Marker) func() error {
	p := c.relay.Partitions.Get(name)
	if p == nil || !topic.IsZero() && p.TopicID() != topic {
		return func() error { return partition.ErrNotLeader }
	}
	if owner := c.options.Owners[name.Topic]; owner != nil {
		return func() error { return owner.EndTransaction(ctx, name.Partition, m) }
	}
	pending, err := p.AppendMarker(m, model.TimestampOf(time.Now()))
	if err != nil {
		return func() error { return err }
	}
	return func() error {
		if done, err := pending.TryWait(); done { // also if ctx has ended while another marker was waited for
			return err
		}
		return pending.Wait(ctx)
	}
}
