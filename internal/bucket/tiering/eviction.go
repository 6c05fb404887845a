package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Records leave the disks in two steps. One node reads their copy back, has all nodes confirm the folder, and commits a
// higher local start (evict). Then each replica removes its segments, once it knows that it sees that store too
// (releaseLoop). Neither step keeps any state, so after a crash it is simply repeated.

const (
	// After evictionBurst passes in a row, passes are evictionPause apart, or ten retention intervals if that is less. So
	// small segments share the requests that confirm the folder.
	evictionBurst = 4
	evictionPause = 10 * time.Second
	// readBackParallelism is how many partitions are read back at once.
	readBackParallelism = 8
	// readBackWindow is for how long a pass begins to read further partitions, so that its first results stay recent.
	readBackWindow = 10 * time.Second
	// evictionTimeout limits a pass without progress, and lowSpaceTimeout any pass for which the purge of deleted topics waits.
	evictionTimeout = 15 * time.Minute
	lowSpaceTimeout = 2 * time.Minute
	// agreementAgeMax is for how long a replica relies on having seen another node's probe.
	agreementAgeMax = 5 * time.Second
)

// evictions is the outcome of a copier's evictions.
type evictions struct {
	sync.Mutex
	since   time.Time
	failure error
	// lowSpaceRetry is when EvictCopied may use the store again after a failure.
	lowSpaceRetry time.Time
}

// EvictionFailure returns why records stay on the disks beyond their local retention although they are copied, and since
// when, or nil. It makes no request.
func (c *Copier) EvictionFailure() (since time.Time, err error) {
	c.evictions.Lock()
	defer c.evictions.Unlock()
	return c.evictions.since, c.evictions.failure
}

func (c *Copier) noteEviction(err error) {
	c.evictions.Lock()
	defer c.evictions.Unlock()
	if err == nil {
		c.evictions.since = time.Time{}
	} else if c.evictions.failure == nil {
		c.evictions.since = time.Now()
		c.options.Logger.Info("Copied records stay on the disks until their copy is confirmed", "error", err)
	}
	c.evictions.failure = err
}

// evictionLoop applies local retention to the queued partitions that this node leads, until ctx ends.
func (c *Copier) evictionLoop(ctx context.Context, queue *partitionQueue) {
	pause := 10 * min(c.options.RetentionInterval, evictionPause/10)
	var paidUntil time.Time // each pass adds a pause
	for failed := false; queue.wait(ctx); {
		if retry.Sleep(ctx, time.Until(paidUntil.Add(-(evictionBurst-1)*pause))) != nil {
			return
		}
		wanted := make(partition.Evictions)
		for _, p := range queue.take() {
			if l := c.leadershipOf(p); l != nil {
				if start, _ := c.localStart(l); start > p.State().Remote.LocalStart {
					wanted[p] = start
				}
			}
		}
		backlog, err := c.evict(ctx, wanted, failed)
		if ctx.Err() != nil {
			return
		}
		c.noteEviction(err)
		failed = err != nil
		for p := range wanted {
			if failed || backlog {
				queue.add(p)
			}
		}
		if len(wanted) > 0 && !backlog {
			paidUntil = time.Now().Add(max(time.Until(paidUntil), 0) + pause)
		}
	}
}

// evict advances local starts as far as the copies are confirmed. backlog is set if it has advanced some, and has left
// more for another pass. confirmFirst saves the downloads if the confirmation is likely to fail.
func (c *Copier) evict(ctx context.Context, wanted partition.Evictions, confirmFirst bool) (backlog bool, err error) {
	if len(wanted) == 0 {
		return false, nil
	}
	ctx, cancel := objstore.WithStallTimeout(ctx, evictionTimeout)
	defer cancel()
	folder := c.options.Folder
	doubts := folder.Doubts()
	if _, err = folder.Doubt(); err == nil && confirmFirst {
		err = folder.ConfirmAll(ctx)
	}
	if err != nil {
		return false, err
	}
	intact, backlog, readErr := c.readBackAll(ctx, wanted)
	if err := folder.ConfirmAll(ctx); err != nil || len(intact) == 0 {
		return false, cmp.Or(err, readErr)
	}
	if folder.Doubts() != doubts {
		return false, errors.New("the object store was in doubt while the copies were read back")
	}
	// Without restore points nothing else would stop an earlier copy of the disks from sweeping these records.
	if c.values.Load().LagMax < 0 && c.image.Load().Bucket.ID != "" {
		if err := folder.Advance(ctx); err != nil {
			return false, err
		}
	}
	if err := c.options.Partitions.Retention.AdvanceLocalStarts(ctx, intact); err != nil {
		return false, fmt.Errorf("commit the local starts: %w", err)
	}
	return backlog, readErr
}

// readBackAll returns how far the copies of the wanted records are intact, and the first error. A partition that fails
// does not hold up the others. backlog is set if a limit has left something unread.
func (c *Copier) readBackAll(ctx context.Context, wanted partition.Evictions) (intact partition.Evictions, backlog bool, first error) {
	intact = make(partition.Evictions)
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(readBackParallelism)
	began, left := time.Now(), len(wanted)
	for p, start := range wanted {
		if time.Since(began) > readBackWindow {
			break
		}
		left--
		group.Go(func() error {
			to, err := c.ReadBack(ctx, p, start)
			mu.Lock()
			defer mu.Unlock()
			if to > p.State().Remote.LocalStart {
				intact[p] = to
				backlog = backlog || err == nil && to < start
			}
			return err
		})
	}
	first = group.Wait()
	return intact, backlog || left > 0, first
}

// EvictCopied is partition.Set.EvictCopied, with the same checks as for local retention.
func (c *Copier) EvictCopied(ctx context.Context) int {
	return c.options.Partitions.Retention.EvictCopied(ctx, func(wanted partition.Evictions) {
		began := time.Now()
		c.evictions.Lock()
		paused := began.Before(c.evictions.lowSpaceRetry)
		c.evictions.Unlock()
		if paused {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, lowSpaceTimeout)
		defer cancel()
		if _, err := c.evict(ctx, wanted, true); err != nil {
			c.options.Logger.Debug("copied records are not evicted yet", "error", err)
			c.evictions.Lock()
			c.evictions.lowSpaceRetry = time.Now().Add(max(time.Since(began), time.Second))
			c.evictions.Unlock()
			return
		}
		for p := range wanted {
			start := p.State().Remote.LocalStart
			if _, _, unconfirmed := p.Eviction.Unconfirmed(); !unconfirmed {
				p.Eviction.ReleaseBelow(start)
			}
		}
	})
}

const (
	// The steps of ReadBack double from readBackBytesMin to readBackBytesMax. A step is the progress that an error undoes,
	// and on a slow link the first one is all that fits into a pass.
	readBackBytesMin = 8 << 20
	readBackBytesMax = 256 << 20
	// checkPatience is tier.Check.Patience for all checks of the copier.
	checkPatience = time.Second
	// requestBytes is the least that an object counts against a budget of bytes, which so limits the requests too.
	requestBytes = 256 << 10
	// rootReadInterval is how often ReadBack downloads a root that this leader has written and remembers. A root has no
	// records and can be rebuilt, so it is not worth a request at every commit.
	rootReadInterval = time.Minute
)

// ReadBack verifies the copy of a partition's records from the local start up to the offset to, by the store's checksums
// or else by downloading it. It returns the offset up to which the copy is intact, also with an error; only records below
// it may leave the disks. That is less than to without an error if it takes longer than readBackWindow.
// Damage starts a repair.
func (c *Copier) ReadBack(ctx context.Context, p *partition.Partition, to model.Offset) (model.Offset, error) {
	state := p.State()
	to = min(to, state.Remote.End)
	from := min(to, max(state.Start, state.Remote.LocalStart))
	if deadline, ok := ctx.Deadline(); ok { // the caller needs time to use the result
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	for began, bytes := time.Now(), int64(readBackBytesMin); ; bytes = min(2*bytes, readBackBytesMax) {
		var err error
		if from, err = c.readBackStep(ctx, p, from, to, bytes); err != nil || from >= to || time.Since(began) >= readBackWindow {
			return from, err
		}
	}
}

func (c *Copier) readBackStep(ctx context.Context, p *partition.Partition, from, to model.Offset, bytes int64) (model.Offset, error) {
	state, l := p.State(), c.leadershipOf(p)
	if state.Remote.End < to {
		return from, errObsolete
	}
	check := tier.Check{
		From: from, To: to, Deep: true, TrustChecksums: c.options.Bucket.TrustsChecksums(), Patience: checkPatience, Skip: skipAfter(&bytes, &to),
	}
	if l != nil {
		read := l.rootRead.Load()
		check.TrustOwnRoot = read != nil && time.Since(*read) < rootReadInterval
	}
	damage, err := c.options.Bucket.Check(ctx, state.Remote, check)
	if check.TrustChecksums && !c.options.Bucket.TrustsChecksums() {
		return c.readBackStep(ctx, p, from, to, readBackBytesMin) // what the checksums have passed may be damaged too
	}
	switch {
	case err != nil:
		return from, fmt.Errorf("read the copy of %s back: %w", p.Name(), err)
	case len(damage) > 0:
		c.suspect(p, RangesOf(damage...)...)
		return min(to, damage[0].Start), fmt.Errorf("the records of %s stay on disk until their copy is repaired: %s", p.Name(), damage[0])
	case l != nil && !check.TrustOwnRoot:
		l.rootRead.Store(new(time.Now()))
	}
	return to, nil
}

// skipAfter returns a tier.Check.Skip that takes objects until they have used up a budget of bytes. It lowers end to the
// start of the first object that it skips.
func skipAfter(budget *int64, end *model.Offset) func(tier.Object) bool {
	return func(o tier.Object) bool {
		if *budget <= 0 {
			*end = min(*end, o.Start)
			return true
		}
		*budget -= max(o.Size, requestBytes)
		return false
	}
}
