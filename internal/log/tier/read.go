package tier

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// demandsMax bounds the offsets that are waited for. Each has a goroutine.
	demandsMax = 1 << 15
	// wakesMax bounds the callbacks for one offset. The oldest are dropped: their fetches have long ended.
	wakesMax = 1024
	// readItemsMax bounds how many items one read pins.
	readItemsMax = 32
	// A failed download is repeated after backoffMin at the earliest. That doubles with each failure, up to backoffMax.
	backoffMin = 50 * time.Millisecond
	backoffMax = 2 * time.Second
)

// Read has the arguments for reading. All but Single and Wake mean the same as in storage.Read.
type Read struct {
	From        model.Offset
	To          model.Offset // exclusive; batches that reach beyond it are left out
	MaxBytes    int
	MinOneBatch bool // return the first batch even if it alone exceeds MaxBytes
	Committed   bool // list the aborted transactions too
	Single      bool // the caller will not read on, so nothing is read ahead
	Buffer      []byte
	Grow        func(buf []byte, n int) []byte
	// Wake, if not nil, is called once after ErrPending or a download's error, when it is worth reading again. It is
	// called on another goroutine with no lock held, perhaps before Read has returned, and must not block.
	Wake func()
}

// ReadResult is the result of a read.
type ReadResult struct {
	// Batches has whole batches. The first one has or follows From, and may begin before it.
	Batches []byte
	// NextOffset is where to go on: after the last batch, or From if there is none.
	NextOffset model.Offset
	// Aborted lists the aborted transactions that have records in Batches, if Read.Committed is set.
	Aborted []segment.Aborted
}

// position is an offset in a remote log.
type position struct {
	lineage lineage
	offset  model.Offset
}

// demand is a position that readers wait for, or whose download has failed.
type demand struct {
	wakes   []func()
	err     error // nil while the download runs
	told    bool  // a reader has got err
	backoff time.Duration
	ended   time.Time // when the backoff was over; zero before
}

// Read copies batches from the cache, as many as are there and fit. It never waits. If the first is not there, it starts
// a download, which goes on whatever becomes of the caller, and returns ErrPending. If that download has failed, it
// returns the error until it is time to try again.
func (b *Bucket) Read(log *model.RemoteLog, r Read) (ReadResult, error) {
	if log.Manifest == "" || r.From < log.Start || r.From >= log.End {
		return ReadResult{}, outOfRange(log, r.From)
	}
	if r.From >= r.To || r.MaxBytes < record.HeaderSize && !r.MinOneBatch {
		return ReadResult{NextOffset: r.From}, nil
	}
	at := position{lineageOf(log.Manifest), r.From}
	items, err := b.pinReady(log, at, &r, make([]*item, 0, readItemsMax))
	if err != nil {
		return ReadResult{}, err
	}
	c := collector{next: r.From, to: min(r.To, log.End), maxBytes: r.MaxBytes, minOneBatch: r.MinOneBatch, committed: r.Committed}
	for _, it := range items {
		if !c.add(it.blocks) {
			break
		}
	}
	buf := r.Buffer[:0]
	if cap(buf) < c.bytes && r.Grow != nil {
		buf = r.Grow(buf, c.bytes)
	}
	result := ReadResult{Batches: c.appendTo(buf), NextOffset: c.next, Aborted: c.aborted}
	b.finishRead(log, at, items, &result, r.Single)
	return result, nil
}

// pinReady pins the downloaded items that a read may need, and appends them to items. If there are none, it returns
// ErrPending or a download's error.
func (b *Bucket) pinReady(log *model.RemoteLog, at position, r *Read, items []*item) ([]*item, error) {
	c := &b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if l := c.logs[at.lineage]; l != nil {
		// It is not known how much of the first item is still to be read, so that does not count.
		for next, bytes := at.offset, 0; len(items) < cap(items) && (len(items) == 0 || bytes < r.MaxBytes); {
			_, it := l.search(next)
			if it == nil || it.state != ready {
				break
			}
			if len(items) > 0 {
				bytes += it.bytes
			}
			it.pins++
			items, next = append(items, it), it.end
		}
	}
	if len(items) == 0 {
		return nil, b.demandLocked(log, at, r)
	}
	return items, nil
}

// finishRead releases the items of a read, and reads ahead.
func (b *Bucket) finishRead(log *model.RemoteLog, at position, items []*item, result *ReadResult, single bool) {
	c := &b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for _, it := range items {
		if len(result.Batches) > 0 && it.start < result.NextOffset {
			c.touchLocked(it, forFetch)
			it.read, it.leased = true, now
			if it.end > result.NextOffset {
				it.leased = now.Add(readLease)
			}
		}
		c.unpinLocked(it)
	}
	c.stats.Hits++
	c.stats.ReadBytes += int64(len(result.Batches))
	if len(result.Batches) > 0 && !single {
		b.noteReadLocked(log, at, result, now)
	}
	c.advanceLocked()
}

// demandLocked makes sure that a position is being downloaded, and returns the error for its reader.
func (b *Bucket) demandLocked(log *model.RemoteLog, at position, r *Read) error {
	c := &b.cache
	d, err := c.demands[at], ErrPending
	if d == nil && len(c.demands) >= demandsMax {
		return ErrBusy
	}
	// A reader that comes seldom has to learn of the failure too, unless that is long past.
	if d != nil && d.err != nil && (d.ended.IsZero() || !d.told && time.Since(d.ended) < backoffMax) {
		d.told, err = true, d.err
	}
	if d == nil || !d.ended.IsZero() {
		started := &demand{backoff: backoffMin}
		if d != nil {
			started.backoff = min(2*d.backoff, backoffMax)
		}
		d, c.demands[at] = started, started
		c.stats.Misses++
		c.stats.Waiting++
		c.group.Go(func() { b.fulfil(log, at, started) })
		if !r.Single {
			b.noteStallLocked(log, at, time.Now())
		}
	}
	if r.Wake != nil {
		if len(d.wakes) == wakesMax {
			d.wakes = slices.Delete(d.wakes, 0, wakesMax/2)
		}
		d.wakes = append(d.wakes, r.Wake)
	}
	return err
}

// fulfil downloads the block at a position, and keeps it for the readers. After a failure it waits out the backoff.
func (b *Bucket) fulfil(log *model.RemoteLog, at position, d *demand) {
	c := &b.cache
	it, err := b.blocksAt(c.ctx, log, at.offset, forFetch)
	c.wakeAfter(d, func() {
		c.stats.Waiting--
		d.err = err
		if err == nil {
			it.leased = time.Now().Add(unreadLease)
			c.unpinLocked(it)
			delete(c.demands, at)
		}
	})
	if err == nil {
		return
	}
	_ = retry.Sleep(c.ctx, d.backoff)
	c.wakeAfter(d, func() { d.ended = time.Now() })
}

// wakeAfter makes a change with the lock held, and then wakes a demand's readers.
func (c *cache) wakeAfter(d *demand, change func()) {
	c.mu.Lock()
	change()
	wakes := d.wakes
	d.wakes = nil
	c.advanceLocked()
	c.mu.Unlock()
	for _, wake := range wakes {
		wake()
	}
}
