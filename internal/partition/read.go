package partition

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// Isolation says how far a reader may see.
type Isolation int8

// The first two numbers are Kafka's isolation levels.
const (
	ReadUncommitted Isolation = 0 // up to the high watermark
	ReadCommitted   Isolation = 1 // up to the last stable offset
	// ReadLogEnd sees everything in the leader's log. It is for the node's own coordinators,
	// which load their state.
	ReadLogEnd Isolation = 2
)

// Read has the arguments for reading.
type Read struct {
	From      model.Offset
	MaxBytes  int
	Isolation Isolation
	// MinOneBatch returns a first batch even if it is larger than MaxBytes, so that a consumer
	// never gets stuck (KIP-74).
	MinOneBatch bool
	// Epoch is the leader epoch the reader knows, or NoLeaderEpoch.
	Epoch model.LeaderEpoch
	// AnyReplica allows reading from a follower (KIP-392).
	AnyReplica bool
	// Hurries is that of storage.Read.
	Hurries bool
	// LastEpoch is the epoch of the reader's last record, or NoLeaderEpoch. If the log diverges
	// from it, the reader is told and gets no records (KIP-595).
	LastEpoch model.LeaderEpoch
	// Buffer is used for the batches if its capacity suffices; it may be nil. Grow allocates a
	// larger one; see storage.Read.
	Buffer []byte
	Grow   func(buf []byte, n int) []byte
}

// ReadResult is the result of a read.
type ReadResult struct {
	Offsets
	// Batches has whole batches. The first may begin below Read.From. Their memory is
	// Read.Buffer, or that of Read.Grow.
	Batches []byte
	// Cold is set if some of Batches came from the disk; see storage.Log.GiveWay.
	Cold bool
	// Lent is the result of Lend, or nil.
	Lent *storage.Lent
	// Aborted lists the aborted transactions in what was read, under ReadCommitted.
	Aborted []storage.Aborted
	// Diverging is set, and Batches empty, if the reader's last record is not in this log: the
	// reader truncates to there.
	Diverging *storage.EpochEnd
}

// Read reads batches. It does not wait: see Watch.
func (p *Partition) Read(r Read) (ReadResult, error) {
	result, bound, err := p.lookUp(r)
	if err != nil || bound == r.From {
		return result, err
	}
	read, err := onLog(p, func(l *storage.Log) (storage.ReadResult, error) {
		return l.Read(storage.Read{
			From: r.From, To: bound, MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch, Committed: r.Isolation == ReadCommitted,
			Passes: true, Hurries: r.Hurries, Buffer: r.Buffer, Grow: r.Grow,
		})
	})
	if err == nil || isDamage(err) {
		err = p.checkRotten(read.Batches, bound, err)
	}
	switch {
	case errors.Is(err, storage.ErrOffsetOutOfRange):
		return result, p.outOfRange(r.From) // the start moved past it meanwhile
	case errors.Is(err, ErrOffline):
		return result, err
	case err != nil:
		return result, fmt.Errorf("read %s at %d: %w", p.name, r.From, err)
	}
	result.Batches, result.Cold, result.Aborted = read.Batches, read.Cold, read.Aborted
	return result, nil
}

// Extent is storage.Log.Extent. It leaves damage to the Read that follows, which has it repaired.
func (p *Partition) Extent(first, end model.Offset, bytesMax int) (int, error) {
	n, err := onLog(p, func(l *storage.Log) (int, error) { return l.Extent(first, end, bytesMax) })
	if isDamage(err) {
		return bytesMax, nil
	}
	return n, err
}

// GiveWay is storage.Log.GiveWay.
func (p *Partition) GiveWay() { p.log().GiveWay() }

// Lend is Read for callers that can send from a file: Lent has what it finds. If it finds
// nothing, for whatever reason, the caller uses Read. See storage.Log.Lend.
func (p *Partition) Lend(r Read) (ReadResult, bool) {
	result, bound, err := p.lookUp(r)
	if err != nil || bound == r.From {
		return result, false
	}
	result.Lent, err = p.log().Lend(storage.Read{
		From: r.From, To: bound, MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch, Committed: r.Isolation == ReadCommitted,
	})
	if result.Lent == nil || err != nil {
		return result, false
	}
	result.Aborted = result.Lent.Aborted
	return result, true
}

// lookUp returns what there is to read and its bound. If the bound is r.From, there is nothing.
func (p *Partition) lookUp(r Read) (result ReadResult, bound model.Offset, err error) {
	if err := p.checkRead(r); err != nil {
		return ReadResult{}, r.From, err
	}
	result = ReadResult{Offsets: p.Offsets()}
	if r.LastEpoch != model.NoLeaderEpoch {
		end := p.log().EpochEnd(r.LastEpoch)
		if end.Epoch < r.LastEpoch || end.EndOffset < r.From {
			result.Diverging = &end
			return result, r.From, nil
		}
	}
	switch {
	case r.AnyReplica && r.From > result.End && !p.state.Load().Leading:
		return result, r.From, ErrOffsetNotAvailable // the leader may have it
	case r.From < result.Start || r.From > result.End:
		return result, r.From, p.outOfRange(r.From)
	}
	bound = max(result.Bound(r.Isolation), r.From)
	if r.MaxBytes <= 0 && !r.MinOneBatch {
		bound = r.From
	}
	return result, bound, nil
}

func (p *Partition) outOfRange(asked model.Offset) error {
	o := p.Offsets()
	return &OffsetOutOfRangeError{Asked: asked, Start: o.Start, End: o.End}
}

// check is the check before everything that only the leader may answer.
func (p *Partition) check(known model.LeaderEpoch) error {
	if err := p.checkServing(p.state.Load(), known); err != nil {
		return err
	}
	return p.failure()
}

// checkServing checks the role and the lease before the leader answers a client.
func (p *Partition) checkServing(state *State, known model.LeaderEpoch) error {
	if err := state.checkLeader(known); err != nil {
		return err
	}
	if !p.set.options.Lease.Serving() {
		return ErrNotLeader
	}
	return nil
}

// checkRead is check for what a follower may answer too.
func (p *Partition) checkRead(r Read) error {
	state := p.state.Load()
	if !r.AnyReplica || state.Leading {
		return p.check(r.Epoch)
	}
	if err := state.checkEpoch(r.Epoch); err != nil {
		return err
	}
	if state.Leader == model.NoNode || !p.set.options.Lease.Serving() {
		return ErrNotLeader
	}
	return p.failure()
}

func (p *Partition) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.failed
}
