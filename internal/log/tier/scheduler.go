package tier

import (
	"errors"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	// memoryRetry is how often expired leases are looked for while an item waits for memory.
	memoryRetry = 50 * time.Millisecond
	// warningInterval is the least time between two log lines about bad objects.
	warningInterval = time.Minute
)

// advanceLocked reserves memory and starts downloads as far as possible, and sets the timer for the rest. It is called
// after every change.
func (c *cache) advanceLocked() {
	if c.ctx.Err() != nil {
		return
	}
	now := time.Now()
	for len(c.waiting) > 0 && c.makeRoomLocked(c.waiting[0], now) {
		c.reserveLocked(c.waiting[0])
		c.waiting[0], c.waiting = nil, c.waiting[1:]
	}
	for c.loading < c.readers && c.startNextLocked(now) {
	}
	if len(c.waiting) > 0 {
		c.setTimerLocked(now, memoryRetry)
	} else if len(c.manifests)+len(c.logs)+len(c.demands) > 0 {
		c.setTimerLocked(now, idleTime)
	}
}

// startNextLocked starts the oldest queued download of the highest priority, if it may start.
func (c *cache) startNextLocked(now time.Time) bool {
	if len(c.queued) == 0 {
		return false
	}
	next := 0
	for i, it := range c.queued {
		if it.priority > c.queued[next].priority {
			next = i
		}
	}
	it := c.queued[next]
	if it.priority == forAhead && c.loading >= c.readers-c.readers/8 {
		return false // a reader stays free for what somebody waits for
	}
	if it.priority < forLookup {
		if delay := c.quota.delay(now); delay > 0 {
			it.throttled = true
			c.setTimerLocked(now, delay)
			return false
		}
		c.quota.charge(it.bytes)
	}
	if it.throttled {
		c.stats.Throttled++
	}
	it.state, c.queued = loading, slices.Delete(c.queued, next, next+1)
	c.loading++
	c.group.Go(func() { c.download(it) })
	return true
}

func (c *cache) download(it *item) {
	loaded, err := it.load(c.ctx)
	if c.finishDownload(it, loaded, err) {
		c.logger.Error("an object in the store is missing or damaged, and its records cannot be read", "error", err)
	}
}

// finishDownload publishes the result of a download, and reports whether to log its error. A store that fails as a whole
// is reported by its meter.
func (c *cache) finishDownload(it *item, loaded content, err error) (report bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.advanceLocked()
	defer close(it.done)
	now := time.Now()
	c.loading--
	it.content, it.err, it.load, it.used = loaded, err, nil, now
	if err == nil {
		it.state = ready
		c.stats.DownloadedBytes += int64(it.bytes)
		if it.priority == forAhead {
			it.leased = now.Add(aheadLease)
		}
		if it.manifest != nil { // its size was an estimate
			actual := it.manifest.memory() + itemOverhead
			c.reserved, it.memory = c.reserved+actual-it.memory, actual
		}
		return false
	}
	c.removeLocked(it)
	if it.log != nil {
		it.log.failed = now
	}
	c.stats.Errors++
	_, damaged := errors.AsType[*DamagedError](err)
	if damaged {
		c.stats.Damaged++
	}
	if report = (damaged || errors.Is(err, objstore.ErrNotFound)) && now.Sub(c.warned) >= warningInterval; report {
		c.warned = now
	}
	return report
}

// setTimerLocked makes sure that advanceLocked is called after delay at the latest.
func (c *cache) setTimerLocked(now time.Time, delay time.Duration) {
	at := now.Add(delay)
	switch {
	case c.timer == nil:
		c.timer = time.AfterFunc(delay, c.tick)
	case c.timerAt.IsZero() || at.Before(c.timerAt):
		c.timer.Reset(delay)
	default:
		return
	}
	c.timerAt = at
}

func (c *cache) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timerAt = time.Time{}
	if now := time.Now(); now.Sub(c.swept) >= idleTime {
		c.sweepLocked(now)
	}
	c.advanceLocked()
}
