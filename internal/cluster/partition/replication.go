package partition

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// Streams is a partition's end of the replication streams: it takes the other replicas' messages, and gives followers their batches.
type Streams struct {
	p *Partition
	// receiving is held while a leader's message is applied, disk included: one at a time, even
	// if an older stream has not quite ended.
	receiving sync.Mutex

	// Partition.mu guards the rest.

	// pausedUntil is the time until which this follower ignores its leader, after data that it could not append.
	pausedUntil time.Time
	// startOvers has the replies to followers that still need a producer snapshot. It is not nil while the
	// partition is in Set.startOvers.
	startOvers map[model.NodeID]replica.Message
}

// Receive applies a message from another replica. The payload has the batches of Data, or the producers
// of an Agreed that says to start over. What cannot be used is asked for again.
func (s *Streams) Receive(from model.NodeID, m replica.Message, payload []byte) {
	p := s.p
	switch m.Kind {
	case replica.Position, replica.Ack:
		s.receiveAsLeader(from, m)
		return
	case replica.Diverged, replica.Agreed, replica.Data:
	}
	var err error
	if m.Kind == replica.Data {
		m.NewestEpoch, err = newestEpoch(payload)
	}
	s.receiving.Lock()
	defer s.receiving.Unlock()
	p.role.RLock()
	defer p.role.RUnlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.mu.failed != nil || now.Before(s.pausedUntil) {
		return
	}
	if m.StartOver && p.State().rules.delaysStartOverLocked(m.End, now) {
		s.pauseLocked(from, now)
		return
	}
	if err == nil {
		p.mu.replica.Receive(from, m, now)
		err = p.applyLocked(payload, StreamSends, now)
	}
	if err != nil {
		s.refuseLocked(from, err, now)
	}
}

// refusedPause is how long a follower ignores its leader after data that it could not append, since the next data may
// be no better.
const refusedPause = time.Second

// refuseLocked handles data that could not be appended: after a pause the follower asks the leader for it again.
// Other partitions keep using the stream meanwhile.
func (s *Streams) refuseLocked(leader model.NodeID, err error, now time.Time) {
	if errors.Is(err, storage.ErrFenced) || errors.Is(err, storage.ErrClosed) || s.pauseIfFullLocked(err, now) {
		return // a fenced or full disk is reported elsewhere
	}
	if _, damaged := errors.AsType[*storage.CorruptError](err); damaged { // of the log's file, not of the batches
		s.p.reportDamage(err)
	}
	s.p.set.logger.Warn("The follower cannot append the leader's batches; it asks for them again",
		"partition", s.p.name, "leader", leader, "error", err)
	s.pauseLocked(leader, now)
}

// pauseLocked makes the follower ignore its leader for refusedPause, and then send its position again.
func (s *Streams) pauseLocked(leader model.NodeID, now time.Time) {
	s.pausedUntil = now.Add(refusedPause)
	time.AfterFunc(refusedPause, func() { s.Reconnect(leader) })
}

// newestEpoch returns the greatest leader epoch of whole batches.
func newestEpoch(batches []byte) (model.LeaderEpoch, error) {
	newest := model.NoLeaderEpoch
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return newest, err
		}
		newest, rest = max(newest, b.LeaderEpoch()), after
	}
	return newest, nil
}

func (s *Streams) receiveAsLeader(from model.NodeID, m replica.Message) {
	p := s.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return
	}
	now := time.Now()
	p.mu.replica.Receive(from, m, now)
	p.catchUps.observeCatchUpLocked(from)
	p.applyInMemoryLocked(StreamSends, now)
}

// Reconnect says that the stream to a node is a new one. If that node leads the partition, the
// follower sends its position again.
func (s *Streams) Reconnect(leader model.NodeID) {
	p := s.p
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil || p.mu.replica.View().Leader != leader {
		return
	}
	now := time.Now()
	p.mu.replica.Reconnect(now)
	p.applyInMemoryLocked(StreamSends, now)
}

// Disconnected says that the stream from a follower has ended; see replica.Replica.Disconnected.
func (s *Streams) Disconnected(follower model.NodeID) {
	withReplica(s.p, func(r *replica.Replica, now time.Time) { r.Disconnected(follower, now) })
}

// Outgoing is one message to a follower, with its batches.
type Outgoing struct {
	Message replica.Message
	Batches []byte               // from Message.End on; may be empty
	File    *storage.FileRecords // instead of Batches, if they are sent from a file; the caller releases it
	End     model.Offset         // the end of the batches
	More    bool                 // the log has batches after End
}

// Bytes returns the size of the batches.
func (o *Outgoing) Bytes() int {
	if o.File != nil {
		return int(o.File.Length)
	}
	return len(o.Batches)
}

// NextFor has the arguments of Next.
type NextFor struct {
	Follower model.NodeID
	BytesMax int    // roughly how many bytes of batches there may be
	Buffer   []byte // used if its capacity suffices
	Files    bool   // batches may be sent from a file (Outgoing.File)
}

// Next returns what to send to a follower, and counts it as sent. ok is false if there is
// nothing, or if the leadership has just ended.
func (s *Streams) Next(n NextFor) (o Outgoing, ok bool) {
	p := s.p
	p.mu.Lock()
	defer p.mu.Unlock()
	o.Message, ok = p.mu.replica.Next(n.Follower)
	if !ok || p.mu.failed != nil {
		return o, false
	}
	o.End = o.Message.End
	end := p.log().EndOffset()
	if o.End >= o.Message.Start && o.End < end {
		err := s.fillLocked(&o, n, end)
		switch {
		case errors.Is(err, storage.ErrOffsetOutOfRange):
			return o, false // truncated or deleted meanwhile, which wakes the stream
		case errors.Is(err, storage.ErrClosed), errors.Is(err, storage.ErrFenced):
			return o, false // the topic is deleted, or the disk is fenced, which is reported elsewhere
		case err != nil:
			s.pauseSendingLocked(n.Follower, o.Message.Stream, err)
			return o, false
		}
	}
	if p.mu.replica.Sent(n.Follower, o.Message, o.End) {
		o.More = o.End < end
		p.catchUps.observeCatchUpLocked(n.Follower)
		return o, true
	}
	if o.File != nil {
		o.File.Release()
	}
	p.wakeFollowersLocked(StreamSends)
	return Outgoing{}, false
}

// fillLocked fills o with the batches from o.End on: from the log's write buffer if they are there, and otherwise from its file, with
// mu released meanwhile.
func (s *Streams) fillLocked(o *Outgoing, n NextFor, end model.Offset) error {
	l, asked := s.p.log(), storage.Read{From: o.End, To: end, MaxBytes: n.BytesMax, MinOneBatch: true, Verify: true}
	if read, found := l.ReadBuffered(asked, func(bytes int, _ model.Offset) []byte { return slices.Grow(n.Buffer[:0], bytes) }); found {
		o.Batches, o.End = l.MarkEpochs(o.End, read.Batches), read.NextOffset
		return nil
	}
	s.p.mu.Unlock()
	defer s.p.mu.Lock()
	return s.readForFollower(o, n, end)
}

// readForFollower fills o with the batches from o.End on. It verifies their CRCs, except for FileRecords, which never
// came from the disk. The follower verifies all.
func (s *Streams) readForFollower(o *Outgoing, n NextFor, end model.Offset) error {
	r := storage.Read{From: o.End, To: end, MaxBytes: n.BytesMax, MinOneBatch: true, Verify: true, Buffer: n.Buffer}
	if n.Files && o.End > s.p.log().LatestEpochStart() {
		lent, err := onLog(s.p, func(l *storage.Log) (*storage.FileRecords, error) { return l.ReadFileRecords(r) })
		if lent != nil && err == nil { // Read finds what else there is, errors too
			o.File, o.End = lent, lent.NextOffset
			return nil
		}
	}
	read, err := onLog(s.p, func(l *storage.Log) (storage.ReadResult, error) { return l.Read(r) })
	if err != nil {
		return err
	}
	o.Batches, o.End = s.p.log().MarkEpochs(o.End, read.Batches), read.NextOffset
	return nil
}

// replicaLog is a partition's log as its replica sees it.
type replicaLog struct{ p *Partition }

// StartOffset implements replica.Log.
func (l replicaLog) StartOffset() model.Offset { return l.p.log().StartOffset() }

// EndOffset implements replica.Log.
func (l replicaLog) EndOffset() model.Offset { return l.p.log().EndOffset() }

// EpochEnd implements replica.Log.
func (l replicaLog) EpochEnd(e model.LeaderEpoch) (model.LeaderEpoch, model.Offset) {
	return l.p.log().EndOf(e)
}

// RemovedTombstones implements replica.Log.
func (l replicaLog) RemovedTombstones() (model.Offset, int64) {
	return l.p.log().Compactor().RemovedTombstones()
}
func (l replicaLog) CompactedTo() model.Offset { return l.p.log().Compactor().CompactedTo() }

// LastEpoch implements replica.Log.
func (l replicaLog) LastEpoch() model.LeaderEpoch {
	if epoch, ok := l.p.log().LatestEpoch(); ok {
		return epoch
	}
	return model.NoLeaderEpoch
}
