package share

import (
	"errors"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/kafka/model"
)

// rereadsMax bounds the reads of a fetch beyond one for each partition. Available records take several reads if they
// are scattered, or lie among aborted ones.
const rereadsMax = 64

// Limits bound what a fetch acquires from all its partitions together; see inflight.Claim.
type Limits struct {
	RecordsMax   int
	Strict       bool
	RangeRecords int
	// BytesMax is exceeded only by a first batch (KIP-74).
	BytesMax int
	// Grow gives the memory to read into; see partition.Read.
	Grow func(buf []byte, n int) []byte
}

// acquisition is the state of one call of Acquire.
type acquisition struct {
	*Call
	limits                  Limits
	records, bytes, rereads int
}

// Acquire locks and reads the records that Prepare has found, as far as they are still available. It returns the
// number of records, and the bytes that it has read. If there are no records, the caller may prepare again.
func (v *Call) Acquire(parts []Part, limits Limits) (records, bytes int) {
	a := acquisition{Call: v, limits: limits}
	turn := v.turn
	v.AwaitsStore = false
	for i := 0; i < len(parts) && a.records < limits.RecordsMax; i++ {
		at := (turn + i) % len(parts)
		p := &parts[at]
		if p.Err != nil || p.free == model.NoOffset {
			continue
		}
		if a.records == 0 {
			v.turn = at + 1
		}
		a.take(p)
	}
	if a.records == 0 && a.bytes > 0 {
		v.watch.Notify() // all was skipped, and more may follow
	}
	return a.records, a.bytes
}

// take acquires records from one partition.
func (a *acquisition) take(p *Part) {
	claim := inflight.Claim{
		Member: a.session.owner, RecordsMax: a.limits.RecordsMax - a.records,
		Strict: a.limits.Strict, RangeRecords: a.limits.RangeRecords,
	}
	p.shared.reading.Lock()
	defer p.shared.reading.Unlock()
	more, err := a.takeRun(p, &claim)
	for ; more && a.rereads < rereadsMax; a.rereads++ {
		more, err = a.takeRun(p, &claim)
	}
	p.Acquired = claim.Ranges
	a.records += claim.Records
	if err == nil || claim.Records > 0 { // the next fetch meets the error again
		return
	}
	if _, startMoved := errors.AsType[*partition.OffsetOutOfRangeError](err); !startMoved {
		p.Err = err
	}
	a.watch.Notify()
}

// takeRun reads the batches of the next run of available offsets, and acquires records from them.
func (a *acquisition) takeRun(p *Part, claim *inflight.Claim) (more bool, err error) {
	sp, bound := p.shared, p.offsets.Bound(a.isolation)
	a.group.mu.Lock()
	first, end, ok := sp.window.Next(claim)
	a.group.mu.Unlock()
	if !ok || first >= bound {
		return false, nil
	}
	size, err := sp.log.Extent(first, min(end, bound), a.limits.BytesMax-a.bytes)
	if err != nil {
		return false, err
	}
	whole := a.bytes == 0
	read, err := sp.log.Read(partition.Read{
		From: first, MaxBytes: size, MinOneBatch: whole, Isolation: a.isolation,
		Epoch: sp.epoch, LastEpoch: model.NoLeaderEpoch, Grow: a.limits.Grow,
	})
	if partition.AwaitsStore(err) { // the log wakes the fetch
		a.AwaitsStore = true
		a.group.mu.Lock()
		defer a.group.mu.Unlock()
		return sp.window.PassRetries(claim, first, p.offsets.LocalStart), nil
	}
	a.bytes += max(size, len(read.Batches))
	if err == nil {
		err = sp.log.CheckLeader(sp.epoch) // if this node has become a follower, its log may have been truncated during the read
	}
	if err != nil || len(read.Batches) == 0 && !whole {
		return false, err
	}
	batches := listBatches(&read)
	end = read.Bound(a.isolation) // compaction has left nothing up to there
	if len(batches) > 0 {
		end = batches[len(batches)-1].Last + 1
	}
	a.group.mu.Lock()
	if a.session.fetch == a.Call {
		sp.changeLocked(func(w *inflight.Window) {
			w.Acquire(time.Now(), claim, first, end, batches)
			first, _, more = w.Next(claim)
		})
	}
	a.group.unlock()
	p.Records, p.Cold = appendAcquired(p.Records, read.Batches, claim.Ranges), p.Cold || read.Cold
	return more && first < bound, nil
}
