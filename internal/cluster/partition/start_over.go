package partition

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// A follower starts over when it cannot continue its log, for example because that log ends at 40 and the leader's
// starts at 100. The leader replies with StartOver and End 100, and the follower deletes its log and begins again at 100.
//
// Such a follower needs the producer state at the leader's log start offset, since the records that it
// would rebuild that from are deleted. Computing the state may take reading a segment, which must not block the
// replication stream. So the leader's reply waits in the partition, and a goroutine of the Set completes it.

// completeStartOvers completes the waiting replies until ctx ends.
func completeStartOvers(ctx context.Context, waiting *workQueue[*Partition]) {
	for partitions := range waiting.batches(ctx) {
		for _, p := range partitions {
			if ctx.Err() == nil {
				p.Streams.sendStartOvers()
			}
		}
	}
}

// awaitsProducersLocked holds back a message if it needs a producer snapshot, and reports whether it did. Any later
// message to the same node replaces it.
func (s *Streams) awaitsProducersLocked(to model.NodeID, m *replica.Message) bool {
	// A follower of an older release accepts no snapshot, and at offset 0 there is no producer state yet.
	needsSnapshot := m.StartOver && m.End != 0
	if !needsSnapshot {
		delete(s.startOvers, to)
		return false
	}
	if s.startOvers == nil {
		s.startOvers = make(map[model.NodeID]replica.Message)
		s.p.set.startOvers.add(s.p)
	}
	s.startOvers[to] = *m
	return true
}

// sendStartOvers sends the waiting replies, each with the producer snapshot at the log start offset. A reply is dropped,
// and its follower asks again, if the log start offset has moved since the reply was made. It is also dropped if
// compaction has removed tombstones or markers while the snapshot was computed: the snapshot could have an open
// transaction whose marker the follower would never get.
func (s *Streams) sendStartOvers() {
	p := s.p
	_, removalsBefore := p.log().Compactor().RemovedTombstones()
	state, err := onLog(p, (*storage.Log).StartState)
	p.mu.Lock()
	defer p.mu.Unlock()
	replies := s.startOvers
	s.startOvers = nil
	switch {
	case isDamage(err):
		p.reportDamage(err) // the followers ask again
		return
	case errors.Is(err, storage.ErrClosed), errors.Is(err, storage.ErrFenced):
		return
	case err != nil:
		p.set.logger.Warn("A follower cannot start over yet; it will ask again", "partition", p.name, "error", err)
		return
	}
	_, removalsAfter := p.log().Compactor().RemovedTombstones()
	for to, m := range replies {
		if m.End == state.Start && removalsBefore == removalsAfter {
			p.set.options.Peers.SendStartOver(to, p, m, state.Producers)
		}
	}
}
