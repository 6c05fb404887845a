package partition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// A produced batch passes two stages on its leader. Partition.Append puts it in the log and starts its replication, without waiting for
// an fsync or a follower. Pending.Wait then waits for the acknowledgement. So a connection can append its next request meanwhile, in
// order, and many batches share one fsync. The package comment follows a batch through all nodes.

// Acks says what a producer waits for. The numbers are Kafka's.
type Acks int16

// Values of Acks.
const (
	AcksNone   Acks = 0  // nothing
	AcksLeader Acks = 1  // the leader's fsync
	AcksAll    Acks = -1 // the commit: the fsyncs of a quorum of the ISR
)

// Append has the arguments for appending batches.
type Append struct {
	// Origin tells a client's batches from those of this cluster's coordinators.
	Origin producers.Origin
	Acks   Acks
	// Numbering decides what proves that a batch is a retry.
	Numbering producers.Numbering
	// Epoch is the leader epoch that the caller expects, or NoLeaderEpoch for any.
	Epoch model.LeaderEpoch
	Now   model.Timestamp
	// User is whose share of the memory for producers a new producer takes; see producers.Budget.
	User *model.Principal
	// A batch may begin a transaction only if its coordinator has confirmed that the transaction includes this partition (KIP-890).
	// Verified is that confirmation, and SkipVerification does without; see producers.UnverifiedError.
	Verified         producers.Verified
	SkipVerification bool
	// EarlierRefused says that an earlier batch of the producer is still to come; see producers.ErrEarlierBatchMissing.
	EarlierRefused bool
	// Push, if it is not nil, has the batches sent to the followers together with those of other appends.
	Push *Push

	// Only AppendMarker sets these.
	write  write
	ending producers.MarkerInfo
}

// write is the kind of an append, on which it depends whether a partition's rules admit it.
type write uint8

const (
	writeRecords            write = iota
	writeCoordinatorsMarker       // a transaction's coordinator ends it
	writeOtherMarker              // somebody else ends it, such as an operator who aborts a hanging one
)

// Pending is an append that is in the log but not yet acknowledged.
type Pending struct {
	storage.Appended
	partition *Partition
	acks      Acks
	waiter    *waiter // nil: nothing to wait for
}

// Append writes batches to the leader's log, all or none, in the order of the calls, and has them sent to the followers. It returns
// before they are durable. It changes the bytes in place (offsets and leader epoch) and does not retain them.
func (p *Partition) Append(batches []byte, a Append) (Pending, error) {
	pending, followers, err := p.append(batches, a)
	a.Push.addOrSend(p.set, followers, len(batches)) // only now, since sending calls back into the partition and takes its locks
	return pending, err
}

// append is the part of Append that holds role, so that the leader epoch which it checks is still in force when the batches are
// written. It returns the nodes to push to.
func (p *Partition) append(batches []byte, a Append) (pending Pending, followers []model.NodeID, err error) {
	p.role.RLock()
	defer p.role.RUnlock()
	state := p.state.Load()
	if err := state.checkLeader(a.Epoch); err != nil {
		return Pending{}, nil, err
	}
	// An ordinary topic admits every write. One that is a copy of another cluster's does not.
	ids, err := state.rules.admit(p.set.image.Load(), a.write)
	if err != nil {
		return Pending{}, nil, err
	}
	if err := p.checkAccepting(state, a.Acks); err != nil {
		return Pending{}, nil, err
	}
	// The log checks the batches and the producer's sequence numbers, and assigns the offsets. It begins an fsync by itself, and reports
	// that to durableTo.
	appended, err := p.log().Append(batches, storage.Append{
		LeaderEpoch:        state.LeaderEpoch,
		Origin:             a.Origin,
		Numbering:          a.Numbering,
		Now:                a.Now,
		User:               a.User,
		Verified:           a.Verified,
		SkipVerification:   a.SkipVerification,
		RecentLeaderChange: int64(a.Now) < p.recentLeaderUntil.Load(),
		EarlierRefused:     a.EarlierRefused,
		Marker:             a.ending,
		Shared:             ids.shared,
		AmbiguousBelow:     ids.ambiguousBelow,
	})
	if producers.IsUnverified(err) {
		return Pending{}, nil, err // no failure: the caller asks the coordinator, and comes again
	}
	if err != nil {
		if _, damaged := errors.AsType[*storage.CorruptError](err); damaged { // of the log's file, not of the batches
			p.reportDamage(err)
		}
		return Pending{}, nil, fmt.Errorf("append %s: %w", p.name, err)
	}
	return p.replicate(state, appended, a.Acks)
}

// replicate tells the replica of an append, and registers the producer's wait. It returns the nodes to push to. The caller holds role.
//
// A duplicate is a producer's retry of a batch that the log has already. Nothing was written, but the producer waits all the same, for
// the original's offsets: those may not be committed yet.
func (p *Partition) replicate(
	state *State, appended storage.Appended, acks Acks,
) (pending Pending, followers []model.NodeID, err error) {
	if acks == AcksLeader && len(state.Replicas) == 1 && state.MinInsync <= 1 {
		// As in Kafka, consumers see all that an only replica has acknowledged. The same fsync serves both, except just after an election.
		acks = AcksAll
	}
	pending = Pending{Appended: appended, partition: p, acks: acks}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed == nil {
		now := time.Now()
		if !appended.Duplicate {
			p.mu.replica.Appended(now)
		}
		if acks != AcksAll { // acknowledged before its commit, so the replica has to see it through a planned change of leader
			p.mu.replica.RequestAck(appended.EndOffset, now)
		}
		p.applyInMemoryLocked(CallerSends, now) // notes which followers have batches to get
		followers = state.Replicas
	}
	pending.waiter, err = p.awaitLocked(appended.EndOffset, acks)
	return pending, followers, err
}

// checkAccepting returns why the leader cannot accept records at the moment, or nil. A batch that could not be committed is refused
// before it is written, so that the producer knows it to be absent.
//
// The lease is the node's permission to serve, which the controller renews at each heartbeat. Without it, a leader needs the backing
// of its followers. One that has neither may be cut off, and another may lead by now, although this node's metadata does not say so. It
// still accepts records for about a second, in case either is renewed, but acknowledges them only then (Pending.checkLease).
func (p *Partition) checkAccepting(state *State, acks Acks) error {
	lease := p.set.options.Lease
	switch accepting := lease.Accepting(time.Time{}) || lease.Accepting(p.backedUntil()); {
	case !accepting && acks == AcksAll && state.MinInsync > 1 && lease.Alone():
		// All other nodes are gone, so ErrNotLeader would send the client to look for a leader in vain.
		return state.tooFewReplicas([]model.NodeID{p.set.node})
	case !accepting:
		return ErrNotLeader
	case acks == AcksAll && len(state.ISR) < state.MinInsync:
		return state.tooFewReplicas(state.ISR)
	case acks == AcksAll && state.LacksSecondRack:
		return oneRackError{state}
	}
	return nil
}

// ResendWithin is how long a producer's missing batch is waited for. It is twice the request.timeout.ms
// of most clients, after which they send a batch again.
const ResendWithin = time.Minute

// noteLeaderChange notes a leader change: for ResendWithin, producers may still retry batches that they sent to the previous
// leader, and later batches must not be appended before those (producers.ErrEarlierBatchMissing).
func (p *Partition) noteLeaderChange() {
	p.recentLeaderUntil.Store(int64(model.TimestampOf(time.Now().Add(ResendWithin))))
}

// awaitLocked registers a waiter until the records below end are acknowledged as acks asks. It returns nil if they are already: the
// fsync and the followers do not wait for the caller.
func (p *Partition) awaitLocked(end model.Offset, acks Acks) (*waiter, error) {
	mark, queue := p.mu.replica.HighWatermark(), &p.mu.committed
	switch acks {
	case AcksNone:
		return nil, nil
	case AcksLeader:
		mark, queue = p.mu.replica.Acknowledgeable(), &p.mu.durable
	case AcksAll:
	}
	if mark >= end {
		return nil, nil
	}
	if p.mu.failed != nil {
		return nil, p.mu.failed
	}
	if acks == AcksAll && p.set.debug {
		state := p.state.Load()
		p.set.logger.Debug("acks=-1 registered", "partition", p.name, "offset", end, "isr", state.ISR,
			"quorum", isr.CommitQuorum(len(state.ISR), state.MinInsync))
	}
	w := p.set.waiters.get(end)
	queue.add(w)
	return w, nil
}

// TryWait is Wait without blocking. It returns false if the append is not acknowledged yet. It
// may be called before Wait, not after.
func (p *Pending) TryWait() (done bool, err error) {
	if p.waiter == nil {
		return true, p.checkLease(context.Background(), nil)
	}
	select {
	case err := <-p.waiter.done:
		p.release()
		return true, p.checkLease(context.Background(), err)
	default:
		return false, nil
	}
}

// Wait returns nil once the append is acknowledged as its Acks ask, or the context's error if
// that ends first. Any other error says why it will never be acknowledged; the records may be in
// the log all the same. Wait is called once.
func (p *Pending) Wait(ctx context.Context) error { return p.WaitUntil(ctx, nil) }

// WaitUntil is Wait that also ends, with context.DeadlineExceeded, when late fires. A reused timer is cheaper than a
// context for each request.
func (p *Pending) WaitUntil(ctx context.Context, late <-chan time.Time) error {
	if p.waiter == nil {
		return p.checkLease(ctx, nil)
	}
	var ended error
	select {
	case err := <-p.waiter.done:
		p.release()
		return p.checkLease(ctx, err)
	case <-late:
		ended = context.DeadlineExceeded
	case <-ctx.Done():
		ended = ctx.Err()
	}
	// The wait has ended early, so the waiter is taken out of its queue. The records stay, and may still be committed.
	q := p.partition
	q.mu.Lock()
	defer q.mu.Unlock()
	if p.acks == AcksLeader {
		q.mu.durable.remove(p.waiter)
	} else {
		q.mu.committed.remove(p.waiter)
	}
	p.release()
	return ended
}

// release returns the waiter to the pool.
func (p *Pending) release() {
	p.partition.set.waiters.put(p.waiter)
	p.waiter = nil
}

// checkLease returns err, or ErrNotLeader if the leader has neither lease nor backing, and gets none soon. Another node may be
// the leader by now, and this one must not acknowledge what that one might not have. That holds also if there was nothing to
// wait for: the leader accepts records for a moment after its lease has ended.
func (p *Pending) checkLease(ctx context.Context, err error) error {
	if err != nil || p.acks == AcksNone {
		return err
	}
	if q := p.partition; !q.serving() && !q.set.options.Lease.Await(ctx, q.backedUntil) {
		return ErrNotLeader
	}
	return nil
}

// WaitCommitted returns once the high watermark has reached end: everything below is final and
// visible to consumers. It returns ErrNotLeader if the node may not serve then, since another may
// have committed more.
func (p *Partition) WaitCommitted(ctx context.Context, end model.Offset) error {
	p.mu.Lock()
	w, err := p.awaitLocked(end, AcksAll)
	p.mu.Unlock()
	if err != nil {
		return err
	}
	pending := Pending{partition: p, acks: AcksAll, waiter: w}
	err = pending.Wait(ctx)
	if err == nil && !p.serving() {
		return ErrNotLeader // it has the lease, but its metadata is known to be outdated, and the caller may be reading
	}
	return err
}
