package partition

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Errors that callers distinguish. Those of the log (storage, record) are passed on, wrapped.
var (
	// ErrNotLeader: this node does not lead the partition (any more).
	ErrNotLeader = errors.New("not the leader of the partition")
	// ErrFencedLeaderEpoch: the caller's leader epoch is older than ours.
	ErrFencedLeaderEpoch = errors.New("leader epoch is older than the partition's")
	// ErrUnknownLeaderEpoch: the caller's leader epoch is newer than ours.
	ErrUnknownLeaderEpoch = errors.New("leader epoch is newer than the partition's")
	// ErrNotEnoughReplicas: the ISR is smaller than
	// min.insync.replicas, or lacks a second rack; nothing was appended.
	ErrNotEnoughReplicas = errors.New("ISR is smaller than min.insync.replicas")
	// ErrOffline: the partition's log could not be opened, or its disk failed.
	ErrOffline = errors.New("partition is offline")
	// ErrNoSuchDirectory: the path is none of the node's log directories.
	ErrNoSuchDirectory = errors.New("no log directory of this node")
	// ErrNoLocalReplica: the node has no replica of the partition.
	ErrNoLocalReplica = errors.New("no replica of the partition is here")
	// ErrClosed: the partition was deleted or the node is stopping.
	ErrClosed = errors.New("partition is closed")
)

// OffsetOutOfRangeError has the range that can be read.
type OffsetOutOfRangeError struct {
	Asked, Start, End model.Offset
}

func (e *OffsetOutOfRangeError) Error() string {
	return fmt.Sprintf("offset %d is outside [%d, %d]", e.Asked, e.Start, e.End)
}

// oneRackError is the ErrNotEnoughReplicas of a partition that lacks a second rack.
type oneRackError struct{ state *State }

func (e oneRackError) Error() string {
	return fmt.Sprintf("the in-sync replicas %v of the nodes %v are in one rack, and a record must be in two: "+
		"bring back a replica in another rack, or accept the risk with min.insync.replicas=1", e.state.ISR, e.state.Replicas)
}

func (oneRackError) Unwrap() error { return ErrNotEnoughReplicas }

// tooFewReplicas returns an ErrNotEnoughReplicas that tells the producer which replicas are
// missing, and what helps.
func (s *State) tooFewReplicas(inSync []model.NodeID) error {
	all := s.Target()
	are, advice := "are", ""
	if len(inSync) == 1 {
		are = "is"
	}
	if len(all) == 2 && s.MinInsync == 2 {
		advice = "; with two replicas, the most in a cluster of two nodes, no node may be down: start it again, " +
			"or add a third one and run chronik-server balance"
	}
	return fmt.Errorf("%w: %d of %d in-sync replicas %s there, on %v of the nodes %v%s",
		ErrNotEnoughReplicas, len(inSync), s.MinInsync, are, inSync, all, advice)
}
