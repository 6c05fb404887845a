package tier

import (
	"container/list"
	"context"
	"log/slog"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// unreadLease keeps a block for the reader that has asked for it, and readLease for that reader's next fetch.
	unreadLease = 2 * time.Second
	readLease   = 100 * time.Millisecond
	// aheadLease keeps what was read ahead from being evicted by more reading ahead.
	aheadLease = 5 * time.Second
	// idleTime is how long unused items, streams and failures are kept at least.
	idleTime = 30 * time.Second
	// itemOverhead is about the memory of an item without its content.
	itemOverhead = 512
)

// priority says why an item is downloaded. Higher ones go first.
type priority int8

const (
	forAhead priority = iota
	forFetch
	forLookup // manifests and queries by time, to which the fetch quota does not apply
)

// state is how far an item has come:
//
//	waiting ──memory reserved──▶ queued ──▶ loading ──▶ ready ──evicted──▶ gone
//
// It is also gone if the download fails, or if nobody wants it any more before that has begun.
type state int8

const (
	waiting state = iota
	queued
	loading
	ready
	gone
)

// content is what a download yields: a manifest, or blocks and their memory.
type content struct {
	manifest *manifest
	blocks   []block
	buf      []byte
}

// item is a manifest or a run of blocks in the cache.
type item struct {
	key        string       // of a manifest
	log        *cachedLog   // of blocks
	start, end model.Offset // for which the blocks are found; they may have more
	bytes      int          // of the blocks
	load       func(context.Context) (content, error)

	done chan struct{} // closed when content or err is set
	content
	err error

	// The rest is guarded by cache.mu.

	state     state
	priority  priority
	memory    int64
	pins      int
	read      bool
	throttled bool
	leased    time.Time // until when it is not evicted
	used      time.Time
	element   *list.Element // in cache.ahead if priority is forAhead, else in cache.recent; nil without memory
}

// cachedLog is what the cache has of one lineage.
type cachedLog struct {
	items   []*item // ascending, without overlaps
	streams []*stream
	failed  time.Time // when a download last failed
}

// search returns the index of the first item that ends after an offset, and the item if it has that offset.
func (l *cachedLog) search(offset model.Offset) (int, *item) {
	i := sort.Search(len(l.items), func(i int) bool { return l.items[i].end > offset })
	if i < len(l.items) && l.items[i].start <= offset {
		return i, l.items[i]
	}
	return i, nil
}

func (l *cachedLog) insert(it *item) {
	i, _ := l.search(it.start)
	l.items = slices.Insert(l.items, i, it)
}

// cache has the state of all reads. The package's comment lists its invariants.
type cache struct {
	capacity int64
	buffers  *buffers
	logger   *slog.Logger
	ctx      context.Context // of its goroutines
	cancel   context.CancelFunc
	group    sync.WaitGroup

	mu        sync.Mutex
	manifests map[string]*item
	logs      map[lineage]*cachedLog
	demands   map[position]*demand

	recent     list.List // items that were asked for, least recently used first
	ahead      list.List // items that nobody has asked for yet, oldest first
	reserved   int64     // the memory of both
	aheadBytes int64     // the memory of the latter

	waiting          []*item // for memory, oldest first
	queued           []*item // for a reader or the quota, oldest first
	readers, loading int
	quota            quota

	timer         *time.Timer
	timerAt       time.Time // zero if the timer is not set
	swept, warned time.Time
	stats         Stats
}

func (c *cache) setUp(capacity int64, buffers *buffers, logger *slog.Logger) {
	c.capacity, c.buffers, c.logger = capacity, buffers, logger
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.manifests, c.logs, c.demands = map[string]*item{}, map[lineage]*cachedLog{}, map[position]*demand{}
}

func (c *cache) close() {
	c.mu.Lock()
	c.cancel() // no goroutine starts from here on
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	c.group.Wait()
}

func (c *cache) logLocked(id lineage) *cachedLog {
	l := c.logs[id]
	if l == nil {
		l = &cachedLog{}
		c.logs[id] = l
	}
	return l
}

// pinLocked keeps an item in the cache until unpinLocked, and raises its priority to p.
func (c *cache) pinLocked(it *item, p priority) {
	it.pins++
	c.touchLocked(it, p)
}

// touchLocked records that an item was asked for.
func (c *cache) touchLocked(it *item, p priority) {
	switch {
	case it.element == nil:
	case it.priority == forAhead:
		c.ahead.Remove(it.element)
		c.aheadBytes -= it.memory
		it.element = c.recent.PushBack(it)
	default:
		c.recent.MoveToBack(it.element)
	}
	it.priority, it.used = max(it.priority, p), time.Now()
}

func (c *cache) unpinLocked(it *item) {
	it.pins--
	if it.pins == 0 && it.state < loading {
		same := func(other *item) bool { return other == it }
		c.waiting, c.queued = slices.DeleteFunc(c.waiting, same), slices.DeleteFunc(c.queued, same)
		c.removeLocked(it)
	}
}

func (c *cache) unpin(it *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unpinLocked(it)
	c.advanceLocked()
}

// await waits for the download of a pinned item. After an error the item is no longer pinned.
func (c *cache) await(ctx context.Context, it *item) (err error) {
	select {
	case <-it.done:
		err = it.err
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-c.ctx.Done():
		err = ErrClosed
	}
	if err != nil {
		c.unpin(it)
	}
	return err
}

// reserveLocked gives an item its memory, and queues its download.
func (c *cache) reserveLocked(it *item) {
	it.state, c.queued = queued, append(c.queued, it)
	c.reserved += it.memory
	if it.priority == forAhead {
		it.element, c.aheadBytes = c.ahead.PushBack(it), c.aheadBytes+it.memory
	} else {
		it.element = c.recent.PushBack(it)
	}
}

// removeLocked forgets an item that is in no queue. Unless it has no content, it is not pinned.
func (c *cache) removeLocked(it *item) {
	if it.log == nil {
		delete(c.manifests, it.key)
	} else {
		i, _ := it.log.search(it.start)
		it.log.items = slices.Delete(it.log.items, i, i+1)
	}
	if it.element != nil {
		c.reserved -= it.memory
		if it.priority == forAhead {
			c.ahead.Remove(it.element)
			c.aheadBytes -= it.memory
		} else {
			c.recent.Remove(it.element)
		}
	}
	if it.buf != nil {
		c.buffers.put(it.buf)
		if !it.read {
			c.stats.UnusedBytes += int64(it.bytes)
		}
	}
	it.state, it.element = gone, nil
}

// evictLocked removes the items of a list that may go, from its front, until enough is true.
func (c *cache) evictLocked(items *list.List, may func(*item) bool, enough func() bool) bool {
	for e := items.Front(); e != nil && !enough(); {
		it := e.Value.(*item)
		e = e.Next()
		if it.state == ready && it.pins == 0 && may(it) {
			c.removeLocked(it)
		}
	}
	return enough()
}

// makeRoomLocked evicts until an item fits, and reports whether it does.
func (c *cache) makeRoomLocked(it *item, now time.Time) bool {
	fits := func() bool { return c.reserved+it.memory <= c.capacity || c.reserved == 0 }
	expired := func(old *item) bool { return !old.leased.After(now) }
	if it.priority == forAhead {
		// A third of the cache is left to what readers ask for, so that this seldom evicts what was read ahead.
		return c.evictLocked(&c.ahead, expired, func() bool { return c.aheadBytes+it.memory <= c.capacity/3*2 }) &&
			c.evictLocked(&c.recent, expired, fits)
	}
	return c.evictLocked(&c.recent, expired, fits) || c.evictLocked(&c.ahead, func(*item) bool { return true }, fits)
}

// sweepLocked forgets all that has been idle, so that its memory is freed.
func (c *cache) sweepLocked(now time.Time) {
	c.swept = now
	idle := func(used time.Time) bool { return now.Sub(used) >= idleTime }
	for _, items := range []*list.List{&c.recent, &c.ahead} {
		c.evictLocked(items, func(it *item) bool { return idle(it.used) }, func() bool { return false })
	}
	for at, d := range c.demands {
		if !d.ended.IsZero() && idle(d.ended) {
			delete(c.demands, at)
		}
	}
	for id, l := range c.logs {
		l.streams = slices.DeleteFunc(l.streams, func(s *stream) bool { return idle(s.used) && !s.planning })
		if len(l.items)+len(l.streams) == 0 {
			delete(c.logs, id)
		}
	}
}
