package partition

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Isolation says how far a consumer may read.
type Isolation int8

// The first two numbers are Kafka's isolation levels.
const (
	ReadUncommitted Isolation = 0 // up to the high watermark
	ReadCommitted   Isolation = 1 // up to the last stable offset
	// ReadLogEnd sees everything in the leader's log. It is for the node's own coordinators,
	// which load their state.
	ReadLogEnd Isolation = 2
)

// Offsets has the ends of a partition's log. Invariant: Start ≤ LocalStart ≤ LastStable ≤ HighWatermark ≤ End.
type Offsets struct {
	// Start is the log start offset, as clients see it.
	Start model.Offset
	// LocalStart is the first offset that is read from this node's disk. Records below it are read from the object store.
	LocalStart model.Offset
	// LastStable is where the first open transaction begins, or the high watermark: read_committed consumers see what
	// is below it (KIP-98).
	LastStable    model.Offset
	HighWatermark model.Offset
	End           model.Offset
}

// RecentEnd returns where the end of the log stood in the last minutes.
func (p *Partition) RecentEnd() model.RecentOffset { return p.log().RecentEnd() }

// Offsets returns a consistent view of the partition's offsets.
func (p *Partition) Offsets() Offsets {
	p.mu.Lock()
	mark := p.mu.replica.HighWatermark()
	p.mu.Unlock()
	// Read after the high watermark: start and end only grow while this node leads, so the invariant's outer bounds
	// hold whatever happens in between.
	o := Offsets{HighWatermark: mark, LastStable: p.log().LastStableOffset(mark), End: p.log().EndOffset()}
	o.Start, o.LocalStart = p.starts(p.log().StartOffset())
	// All below the local start is committed, although this replica may not have heard of that yet.
	o.HighWatermark = max(o.HighWatermark, o.LocalStart)
	o.LastStable = max(o.LastStable, o.LocalStart)
	o.End = max(o.End, o.HighWatermark)
	return o
}

// Read has the arguments for reading.
type Read struct {
	From      model.Offset
	MaxBytes  int
	Isolation Isolation
	// MinOneBatch returns a first batch even if it is larger than MaxBytes, so that a consumer
	// never gets stuck (KIP-74).
	MinOneBatch bool
	// Epoch is the leader epoch that the consumer knows, or NoLeaderEpoch.
	Epoch model.LeaderEpoch
	// AnyReplica allows reading from a follower (KIP-392).
	AnyReplica bool
	// Urgent and Reader are passed on to storage.Read.
	Urgent bool
	Reader *storage.ColdReader
	// Single is set if the caller will not go on reading, so that nothing is downloaded ahead.
	Single bool
	// LastEpoch is the epoch of the consumer's last record, or NoLeaderEpoch. If the log has diverged from it, the
	// result has Diverging and no records (KIP-595).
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
	// Cold is set if some of Batches came from the disk; see storage.Log.PaceSending.
	Cold bool
	// Remote is set if the object store was read. More may be there than Batches has, even within Read.MaxBytes.
	Remote bool
	// FileRecords is set instead of Batches by ReadFileRecords.
	FileRecords *storage.FileRecords
	// Aborted lists the aborted transactions in what was read, under ReadCommitted.
	Aborted []storage.Aborted
	// Diverging is set, and Batches empty, if the consumer's last record is not in this log. It says where the
	// consumer has to truncate.
	Diverging *storage.EpochEnd
}

// Read reads batches. It does not wait: see Watch. With an error for which AwaitsStore holds, the result has the offsets.
func (p *Partition) Read(r Read) (ReadResult, error) {
	result, bound, err := p.prepareRead(r)
	if err != nil || bound == r.From {
		return result, err
	}
	from := r.From
	if from < result.LocalStart {
		if from, err = p.readRemote(&r, bound, &result); from >= bound {
			return result, err
		}
	}
	read, err := onLog(p, func(l *storage.Log) (storage.ReadResult, error) {
		return l.Read(storage.Read{
			From: from, To: bound, MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch, Committed: r.Isolation == ReadCommitted,
			Verify:     p.State().ReplicaCount() > 1, // only then is there a better copy to serve
			Sequential: true, Urgent: r.Urgent, Reader: r.Reader, Buffer: r.Buffer, Grow: r.Grow,
		})
	})
	switch err = p.ReportDamage(err); {
	case errors.Is(err, storage.ErrOffsetOutOfRange) && p.Offsets().LocalStart > from:
		return p.Read(r) // a start moved past it meanwhile
	case errors.Is(err, storage.ErrOffsetOutOfRange) && r.From >= p.Offsets().Start && !p.state.Load().Leading:
		return result, ErrOffsetNotAvailable // this follower has just started over
	case errors.Is(err, storage.ErrOffsetOutOfRange) && r.From >= p.Offsets().Start && p.state.Load().ReadOnly():
		return result, nil // the log is being cut, which the consumer learns in the next epoch
	case errors.Is(err, storage.ErrOffsetOutOfRange):
		return result, p.outOfRange(r.From)
	case errors.Is(err, ErrOffline):
		return result, err
	case err != nil:
		return result, fmt.Errorf("read %s at %d: %w", p.name, r.From, err)
	}
	result.Batches, result.Cold, result.Aborted = read.Batches, read.Cold, read.Aborted
	return result, nil
}

// ReadBuffered is Read for a consumer that has caught up, without a system call. It returns all that the consumer may read, in the memory
// that buffer gives for so many bytes. If it returns false, as it does if buffer returns nil, the caller uses Read.
func (p *Partition) ReadBuffered(r Read, buffer func(bytes int) []byte) (ReadResult, bool) {
	result, bound, err := p.prepareRead(r)
	if err != nil || bound == r.From {
		return result, err == nil // there is nothing to read, and Read would say the same
	}
	if r.From < result.LocalStart {
		return result, false
	}
	asked := storage.Read{From: r.From, To: bound, MaxBytes: r.MaxBytes, Committed: r.Isolation == ReadCommitted}
	read, found := p.log().ReadBuffered(asked, func(bytes int, end model.Offset) []byte {
		if end < bound {
			return nil
		}
		return buffer(bytes)
	})
	result.Batches, result.Aborted = read.Batches, read.Aborted
	return result, found
}

// Extent is storage.Log.Extent, or an estimate for records in the object store. It ignores corruption, which the following
// Read finds and reports.
func (p *Partition) Extent(first, end model.Offset, bytesMax int) (int, error) {
	if remote := p.State().Remote; remote.Exists() && first < p.log().StartOffset() {
		return remoteExtent(remote, end-first, bytesMax), nil
	}
	n, err := onLog(p, func(l *storage.Log) (int, error) { return l.Extent(first, end, bytesMax) })
	if isDamage(err) {
		return bytesMax, nil
	}
	return n, err
}

// PaceSending is storage.Log.PaceSending.
func (p *Partition) PaceSending(r *storage.ColdReader, bytes int) { p.log().PaceSending(r, bytes) }

// Growth is storage.Log.Growth.
func (p *Partition) Growth() float64 { return p.log().Growth() }

// ReadFileRecords is Read for callers that can use sendfile. If it returns false, for whatever reason, the caller uses Read. See
// storage.Log.ReadFileRecords.
func (p *Partition) ReadFileRecords(r Read) (ReadResult, bool) {
	result, bound, err := p.prepareRead(r)
	if err != nil || bound == r.From {
		return result, err == nil // there is nothing to read, and Read would say the same
	}
	if r.From < result.LocalStart {
		return result, false
	}
	result.FileRecords, err = p.log().ReadFileRecords(storage.Read{
		From: r.From, To: bound, MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch, Committed: r.Isolation == ReadCommitted,
	})
	if result.FileRecords == nil || err != nil {
		return result, false
	}
	result.Aborted = result.FileRecords.Aborted
	return result, true
}

// prepareRead validates a read, and returns the partition's offsets and the end of the readable range. If that is r.From,
// there is nothing to read.
func (p *Partition) prepareRead(r Read) (result ReadResult, bound model.Offset, err error) {
	if err := p.checkRead(r); err != nil {
		return ReadResult{}, r.From, err
	}
	result = ReadResult{Offsets: p.Offsets()}
	if r.From < result.Start || r.Epoch != model.NoLeaderEpoch && r.LastEpoch > r.Epoch { // no record has a future epoch
		return result, r.From, p.outOfRange(r.From)
	}
	// An empty log may have no epochs to compare with.
	if r.LastEpoch >= 0 && (result.Start < result.End || r.From > result.End) {
		switch end, err := p.Lookup().consumerEpochEnd(r.LastEpoch); {
		case err != nil:
			return result, r.From, err
		case end.Epoch == model.NoLeaderEpoch || end.EndOffset == model.NoOffset:
			return result, r.From, p.outOfRange(r.From)
		case end.Epoch < r.LastEpoch || end.EndOffset < r.From:
			result.Diverging = &end
			return result, r.From, nil
		}
	}
	switch {
	case r.From > result.End && p.state.Load().ReadOnly():
		return result, r.From, nil // the consumer comes from the source, and waits for the mirror
	case r.From > result.End:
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

// check returns an error unless this node may answer as the partition's leader: in the epoch that the client knows,
// with a lease or backing, and a healthy log.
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
	if !p.serving() {
		return ErrNotLeader
	}
	return nil
}

// checkRead is check for a fetch, which a follower may serve too.
func (p *Partition) checkRead(r Read) error {
	state := p.state.Load()
	if !r.AnyReplica || state.Leading {
		return p.check(r.Epoch)
	}
	if err := state.checkEpoch(r.Epoch); err != nil {
		return err
	}
	if state.Leader == model.NoNode || !p.set.inTouch() {
		return ErrNotLeader
	}
	return p.failure()
}

func (p *Partition) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.failed
}

// Visible returns the partition's offsets, or ErrOffsetNotAvailable while a new leader's high watermark may still be
// below its predecessor's (KIP-207).
func (p *Partition) Visible(known model.LeaderEpoch) (Offsets, error) {
	if err := p.check(known); err != nil {
		return Offsets{}, err
	}
	o := p.Offsets()
	if o.HighWatermark < p.State().EpochStart {
		return Offsets{}, ErrOffsetNotAvailable
	}
	return o, nil
}
