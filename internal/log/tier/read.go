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
	// pendingReadsMax limits the number of positions that readers wait for. Each takes a goroutine.
	pendingReadsMax = 1 << 15
	// wakesMax limits the callbacks for one position. The oldest are dropped, since their fetches ended long ago.
	wakesMax = 1024
	// readItemsMax bounds how many items one read pins.
	readItemsMax = 32
	// A failed download is repeated after backoffMin at the earliest. That doubles with each failure, up to backoffMax.
	backoffMin = 50 * time.Millisecond
	backoffMax = 2 * time.Second
)

// Read holds the arguments of Bucket.Read. All fields but Single and Wake mean the same as in storage.Read.
type Read struct {
	From        model.Offset
	To          model.Offset // exclusive; batches that reach beyond it are left out
	MaxBytes    int
	MinOneBatch bool // return the first batch even if it alone exceeds MaxBytes
	Committed   bool // list the aborted transactions too
	Single      bool // a one-off read, which triggers no read-ahead
	Buffer      []byte
	Grow        func(buf []byte, n int) []byte
	// Wake, if not nil, is called once after Read has returned ErrPending or a download error, when the caller should
	// retry. It runs on another goroutine with no lock held, possibly before Read returns, and must not block.
	Wake func()
}

// ReadResult is the result of a read.
type ReadResult struct {
	// Batches holds whole batches. The first batch contains or follows Read.From.
	Batches []byte
	// NextOffset is the offset after the last batch, or Read.From if Batches is empty.
	NextOffset model.Offset
	// Aborted lists the aborted transactions that have records in Batches, if Read.Committed is set.
	Aborted []segment.Aborted
}

// position is an offset in a remote log.
type position struct {
	lineage lineage
	offset  model.Offset
}

// pendingRead tracks a cache miss at one position, for all readers of that position. It is removed when the download
// succeeds. Otherwise it goes through three states:
//
//   - downloading: err is nil, and readers get ErrPending;
//   - backing off: err is set, backoffEnded is zero, and readers get err;
//   - retriable: backoffEnded is set, and the next reader starts another download with twice the backoff.
type pendingRead struct {
	wakes        []func() // the Read.Wake callbacks to call at the next change of state
	err          error
	errReported  bool // err has been returned to a reader
	backoff      time.Duration
	backoffEnded time.Time
}

// Read copies cached batches, up to the limits in r. It never blocks on the store. If the first batch is not cached,
// Read starts a download in the background and returns ErrPending. After a failed download, Read returns the download's
// error until the backoff has passed.
func (b *Bucket) Read(log *model.RemoteLog, r Read) (ReadResult, error) {
	if log.Manifest == "" || r.From < log.Start || r.From >= log.End {
		return ReadResult{}, outOfRange(log, r.From)
	}
	noBatchFits := r.MaxBytes < record.HeaderSize && !r.MinOneBatch
	if r.From >= r.To || noBatchFits {
		return ReadResult{NextOffset: r.From}, nil
	}
	at := position{lineageOf(log.Manifest), r.From}
	items, err := b.pinReady(log, at, &r, make([]*item, 0, readItemsMax))
	if err != nil {
		return ReadResult{}, err
	}
	c := collector{
		next: r.From, to: min(r.To, log.End), maxBytes: r.MaxBytes, minOneBatch: r.MinOneBatch, committed: r.Committed,
	}
	for _, it := range items {
		if !c.add(it.blocks) {
			break
		}
	}
	buf := r.Buffer[:0]
	if cap(buf) < c.bytes && r.Grow != nil {
		buf = r.Grow(buf, c.bytes)
		if buf == nil {
			b.unpin(items)
			return ReadResult{}, segment.ErrNoMemory
		}
	}
	result := ReadResult{Batches: c.appendTo(buf), NextOffset: c.next, Aborted: c.aborted}
	b.finishRead(log, at, items, &result, r.Single)
	return result, nil
}

// unpin ends a read that has copied nothing.
func (b *Bucket) unpin(items []*item) {
	c := &b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, it := range items {
		c.unpinLocked(it)
	}
	c.scheduleLocked()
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
		for next, bytes := at.offset, 0; len(items) < cap(items); {
			// bytes excludes the first item, because the read may start anywhere within that item.
			if len(items) > 0 && bytes >= r.MaxBytes {
				break
			}
			_, it := l.search(next)
			if it == nil || it.state != ready {
				break
			}
			if len(items) > 0 {
				bytes += it.bytes
			}
			it.pins++
			items = append(items, it)
			next = it.end
		}
	}
	if len(items) == 0 {
		return nil, b.requestDownloadLocked(log, at, r)
	}
	return items, nil
}

// finishRead unpins the items of a read, updates their leases and the statistics, and triggers read-ahead.
func (b *Bucket) finishRead(log *model.RemoteLog, at position, items []*item, result *ReadResult, single bool) {
	c := &b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for _, it := range items {
		if len(result.Batches) > 0 && it.start < result.NextOffset {
			c.touchLocked(it, forFetch)
			it.read = true
			it.leasedUntil = now
			if it.end > result.NextOffset {
				it.leasedUntil = now.Add(readLease)
			}
		}
		c.unpinLocked(it)
	}
	c.stats.Hits++
	c.stats.ReadBytes += int64(len(result.Batches))
	if len(result.Batches) > 0 && !single {
		b.noteReadLocked(log, at, result, now)
	}
	c.scheduleLocked()
}

// requestDownloadLocked handles a cache miss. It starts a download unless one is running or backing off, and registers
// r.Wake. It returns the reader's error: ErrPending, ErrBusy, or the error of the last download.
func (b *Bucket) requestDownloadLocked(log *model.RemoteLog, at position, r *Read) error {
	c := &b.cache
	pending := c.pendingReads[at]
	err := ErrPending
	if pending == nil && len(c.pendingReads) >= pendingReadsMax {
		return ErrBusy
	}
	if pending != nil && pending.err != nil {
		backingOff := pending.backoffEnded.IsZero()
		// A reader that polls less often than the backoff must also see the error, unless the error is stale.
		unreported := !backingOff && !pending.errReported && time.Since(pending.backoffEnded) < backoffMax
		if backingOff || unreported {
			pending.errReported = true
			err = pending.err
		}
	}
	if pending == nil || !pending.backoffEnded.IsZero() {
		started := &pendingRead{backoff: backoffMin}
		if pending != nil {
			started.backoff = min(2*pending.backoff, backoffMax)
		}
		pending = started
		c.pendingReads[at] = started
		c.stats.Misses++
		c.stats.Waiting++
		c.group.Go(func() { b.downloadPending(log, at, started) })
		if !r.Single {
			b.noteStallLocked(log, at, time.Now())
		}
	}
	if r.Wake != nil {
		if len(pending.wakes) == wakesMax {
			pending.wakes = slices.Delete(pending.wakes, 0, wakesMax/2)
		}
		pending.wakes = append(pending.wakes, r.Wake)
	}
	return err
}

// downloadPending downloads the block of a pending read, leases the block, and wakes the readers. After a failure it
// sleeps for the backoff, and then wakes the readers that have come since.
func (b *Bucket) downloadPending(log *model.RemoteLog, at position, pending *pendingRead) {
	c := &b.cache
	it, err := b.blocksAt(c.ctx, log, at.offset, forFetch)
	c.updateAndWake(pending, func() {
		c.stats.Waiting--
		pending.err = err
		if err == nil {
			it.leasedUntil = time.Now().Add(unreadLease)
			c.unpinLocked(it)
			delete(c.pendingReads, at)
		}
	})
	if err == nil {
		return
	}
	b.noteDamage(log, at.offset, err)
	_ = retry.Sleep(c.ctx, pending.backoff)
	c.updateAndWake(pending, func() { pending.backoffEnded = time.Now() })
}

// updateAndWake calls change under the lock, and then calls the pending read's callbacks without the lock.
func (c *cache) updateAndWake(pending *pendingRead, change func()) {
	c.mu.Lock()
	change()
	wakes := pending.wakes
	pending.wakes = nil
	c.scheduleLocked()
	c.mu.Unlock()
	for _, wake := range wakes {
		wake()
	}
}
