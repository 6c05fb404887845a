package partition

import (
	"errors"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// Peers carries messages to the other replicas. Its methods are called with a partition's lock
// held: they must neither block nor call the partition. Messages may be lost; then Peers calls
// Reconnect.
type Peers interface {
	// Send sends a message to the partition's replica on a node. It replaces an earlier message
	// to that replica that has not been sent yet.
	Send(to model.NodeID, p *Partition, m replica.Message, by Sender)
	// SendStartOver is Send for a leader's Agreed that has the follower start over with these producers.
	SendStartOver(to model.NodeID, p *Partition, m replica.Message, producers []byte)
	// Wake says that Next has something for a follower.
	Wake(follower model.NodeID, p *Partition, due Due, by Sender)
	// PushToFollower and PushToLeader send what Send and Wake were called for with CallerSends.
	// They are called with none of the partition's locks held, and do not wait: what cannot be
	// sent at once is left to the stream.
	PushToFollower(model.NodeID)
	PushToLeader(model.NodeID)
	// Opened says that a partition can be found from now on. It is called with no lock held, and
	// may call the partition.
	Opened(p *Partition)
	// Resigned says that this node's leadership of a partition has ended, also if a new one
	// begins: followers will not acknowledge what they were sent.
	Resigned(p *Partition)
	// Forget says that a partition is deleted.
	Forget(p *Partition)
}

// Sender says which goroutine sends something to another node.
type Sender uint8

const (
	// StreamSends wakes the stream's own goroutine.
	StreamSends Sender = iota
	// CallerSends wakes nobody: the caller pushes once it has released its lock. On an idle
	// machine that saves 40 µs of the 640 in which three nodes sync a record.
	CallerSends
)

// Due says what Next has for a follower.
type Due struct {
	// Batches is set if there are batches. Otherwise there is only a new high watermark or log
	// start, which may wait for the next batches for a while.
	Batches bool
	// Outside is set if no commit waits for the follower (replica.Outside). Every change of it is
	// reported while there are batches.
	Outside bool
}

// Controller takes a partition's ISR changes and election answers to the controller. Its methods are called with the
// partition's lock held and must not block. Delivery is not guaranteed.
type Controller interface {
	// Propose proposes another ISR.
	Propose(topic model.TopicID, partition model.Partition, change replica.Change)
	// Answer answers an election.
	Answer(topic model.TopicID, partition model.Partition, answer replica.Answer)
}

// singleNode is the Peers and the Controller of a single node, which has nothing to send: an ISR of one never changes, and
// its leader is elected without being asked.
type singleNode struct{}

func (singleNode) Send(model.NodeID, *Partition, replica.Message, Sender) {}

// SendStartOver is Send for an Agreed message that tells the follower to start over, with the producer snapshot to
// start from.
func (singleNode) SendStartOver(model.NodeID, *Partition, replica.Message, []byte) {}
func (singleNode) Wake(model.NodeID, *Partition, Due, Sender)                      {}
func (singleNode) PushToFollower(model.NodeID)                                     {}
func (singleNode) PushToLeader(model.NodeID)                                       {}
func (singleNode) Opened(*Partition)                                               {}

// Resigned says that this node's leader epoch of a partition has ended, even if it leads the next one too. Followers
// will not acknowledge what they were sent in the old epoch.
func (singleNode) Resigned(*Partition)                                    {}
func (singleNode) Forget(*Partition)                                      {}
func (singleNode) Propose(model.TopicID, model.Partition, replica.Change) {}
func (singleNode) Answer(model.TopicID, model.Partition, replica.Answer)  {}

// Receive applies a message from another replica. The payload has the batches of Data, or the producers
// of an Agreed that says to start over. What cannot be used is asked for again.
func (p *Partition) Receive(from model.NodeID, m replica.Message, payload []byte) {
	switch m.Kind {
	case replica.Position, replica.Ack:
		p.receiveAsLeader(from, m)
		return
	case replica.Diverged, replica.Agreed, replica.Data:
	}
	var err error
	if m.Kind == replica.Data {
		m.NewestEpoch, err = newestEpoch(payload)
	}
	p.receiving.Lock()
	defer p.receiving.Unlock()
	p.role.RLock()
	defer p.role.RUnlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.mu.failed != nil || now.Before(p.mu.pausedUntil) {
		return
	}
	if m.StartOver && p.Eviction.delayStartOverLocked(m.End, now) {
		p.pauseLocked(from, now)
		return
	}
	if err == nil {
		p.mu.replica.Receive(from, m, now)
		err = p.applyLocked(payload, StreamSends, now)
	}
	if err != nil {
		p.refuseLocked(from, err, now)
	}
}

// refusedPause is how long a follower ignores its leader after data that it could not append, since the next data may
// be no better.
const refusedPause = time.Second

// refuseLocked handles data that could not be appended: after a pause the follower asks the leader for it again.
// Other partitions keep using the stream meanwhile.
func (p *Partition) refuseLocked(leader model.NodeID, err error, now time.Time) {
	if errors.Is(err, storage.ErrFenced) || errors.Is(err, storage.ErrClosed) || p.pauseIfFullLocked(err, now) {
		return // a fenced or full disk is reported elsewhere
	}
	if _, damaged := errors.AsType[*storage.CorruptError](err); damaged { // of the log's file, not of the batches
		p.reportDamage(err)
	}
	p.set.logger.Warn("The follower cannot append the leader's batches; it asks for them again",
		"partition", p.name, "leader", leader, "error", err)
	p.pauseLocked(leader, now)
}

// pauseLocked makes the follower ignore its leader for refusedPause, and then send its position again.
func (p *Partition) pauseLocked(leader model.NodeID, now time.Time) {
	p.mu.pausedUntil = now.Add(refusedPause)
	time.AfterFunc(refusedPause, func() { p.Reconnect(leader) })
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

func (p *Partition) receiveAsLeader(from model.NodeID, m replica.Message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return
	}
	if m.Kind == replica.Position {
		// The follower may have refused a copy that was damaged in memory, or may ask for batches that are compacted by now.
		p.mu.recent = recentAppends{}
	}
	now := time.Now()
	p.mu.replica.Receive(from, m, now)
	p.catchUps.observeCatchUpLocked(from)
	p.applyInMemoryLocked(StreamSends, now)
}

// Reconnect says that the stream to a node is a new one. If that node leads the partition, the
// follower sends its position again.
func (p *Partition) Reconnect(leader model.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil || p.mu.replica.View().Leader != leader {
		return
	}
	now := time.Now()
	p.mu.replica.Reconnect(now)
	p.applyInMemoryLocked(StreamSends, now)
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
func (p *Partition) Next(n NextFor) (o Outgoing, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	o.Message, ok = p.mu.replica.Next(n.Follower)
	if !ok || p.mu.failed != nil {
		return o, false
	}
	o.End = o.Message.End
	end := p.log().EndOffset()
	if o.End >= o.Message.Start && o.End < end {
		err := p.fillLocked(&o, n, end)
		switch {
		case errors.Is(err, storage.ErrOffsetOutOfRange):
			return o, false // truncated or deleted meanwhile, which wakes the stream
		case errors.Is(err, storage.ErrClosed), errors.Is(err, storage.ErrFenced):
			return o, false // the topic is deleted, or the disk is fenced, which is reported elsewhere
		case err != nil:
			p.pauseSendingLocked(n.Follower, o.Message.Stream, err)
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

// fillLocked fills o with the batches from o.End on: from memory if they are recent, and otherwise from the log, with
// mu released meanwhile.
func (p *Partition) fillLocked(o *Outgoing, n NextFor, end model.Offset) error {
	if batches, next := p.mu.recent.read(&p.set.recent, n.Buffer[:0], o.End, n.BytesMax); next > o.End {
		o.Batches, o.End = batches, next
		return nil
	}
	p.mu.Unlock()
	defer p.mu.Lock()
	return p.readForFollower(o, n, end)
}

// readForFollower fills o with the batches from o.End on. It verifies their CRCs, except for FileRecords, which never
// came from the disk. The follower verifies all.
func (p *Partition) readForFollower(o *Outgoing, n NextFor, end model.Offset) error {
	r := storage.Read{From: o.End, To: end, MaxBytes: n.BytesMax, MinOneBatch: true, Verify: true, Buffer: n.Buffer}
	if n.Files && o.End > p.log().LatestEpochStart() {
		lent, err := onLog(p, func(l *storage.Log) (*storage.FileRecords, error) { return l.ReadFileRecords(r) })
		if lent != nil && err == nil { // Read finds what else there is, errors too
			o.File, o.End = lent, lent.NextOffset
			return nil
		}
	}
	read, err := onLog(p, func(l *storage.Log) (storage.ReadResult, error) { return l.Read(r) })
	if err != nil {
		return err
	}
	o.Batches, o.End = p.log().MarkEpochs(o.End, read.Batches), read.NextOffset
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
func (l replicaLog) RemovedTombstones() (model.Offset, int64) { return l.p.log().RemovedTombstones() }
func (l replicaLog) CompactedTo() model.Offset                { return l.p.log().CompactedTo() }

// LastEpoch implements replica.Log.
func (l replicaLog) LastEpoch() model.LeaderEpoch {
	if epoch, ok := l.p.log().LatestEpoch(); ok {
		return epoch
	}
	return model.NoLeaderEpoch
}
