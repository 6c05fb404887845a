package tier

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// streamsMax bounds how many readers of one log are told apart.
	streamsMax = 16
	// windowBytesMax and windowItemsMax bound how far is read ahead of one reader. So does half of the cache.
	windowBytesMax = 128 << 20
	windowItemsMax = 64
	// runBytesMax bounds one request that reads ahead.
	runBytesMax = 8 << 20
	// rateInterval is for how long a reader's window should last.
	rateInterval = 250 * time.Millisecond
	// scanBlocks is how many blocks a reader has to read before those behind it are evicted at once.
	scanBlocks = 32
	// aheadPause is how long nothing is read ahead in a log after a download has failed.
	aheadPause = time.Second
)

// stream is a reader, recognized by reading on where it has stopped. Its window doubles whenever it has to wait, and
// shrinks whenever the cache has no room. So a slow reader takes little memory, a fast one gets what covers the store's
// latency, and a random read gets nothing but its block. The window also grows with the reader's rate, which makes for
// fewer and larger requests.
type stream struct {
	last, next model.Offset // where its last read began and ended
	bytes      int          // read so far, up to windowBytesMax
	window     int          // how many bytes to have ahead
	planning   bool
	used       time.Time

	interval      time.Time // when the present rateInterval began
	intervalBytes int       // read since then
}

func (l *cachedLog) streamAt(offset model.Offset) *stream {
	if i := slices.IndexFunc(l.streams, func(s *stream) bool { return s.next == offset }); i >= 0 {
		return l.streams[i]
	}
	return nil
}

// noteReadLocked moves the stream of a read that has returned batches.
func (b *Bucket) noteReadLocked(log *model.RemoteLog, at position, result *ReadResult, now time.Time) {
	l := b.cache.logLocked(at.lineage)
	s := l.streamAt(at.offset)
	if s == nil {
		s = &stream{last: at.offset, interval: now}
		if len(l.streams) == streamsMax {
			oldest := slices.MinFunc(l.streams, func(a, b *stream) int { return a.used.Compare(b.used) })
			l.streams = slices.DeleteFunc(l.streams, func(s *stream) bool { return s == oldest })
		}
		l.streams = append(l.streams, s)
	}
	if s.bytes >= scanBlocks*b.blockBytes {
		b.cache.evictBehindLocked(l, s, now)
	}
	if elapsed := now.Sub(s.interval); elapsed >= rateInterval {
		b.widen(s, int(float64(s.intervalBytes)*rateInterval.Seconds()/elapsed.Seconds()))
		s.interval, s.intervalBytes = now, 0
	}
	s.last, s.next, s.used = at.offset, result.NextOffset, now
	s.bytes, s.intervalBytes = min(s.bytes+len(result.Batches), windowBytesMax), min(s.intervalBytes+len(result.Batches), 4*windowBytesMax)
	b.maybePlanLocked(log, l, s, now)
}

// evictBehindLocked evicts the items that a stream's last read has finished, unless another stream follows it. A long scan
// then reuses a few buffers, and does not displace the rest of the cache.
func (c *cache) evictBehindLocked(l *cachedLog, s *stream, now time.Time) {
	if slices.ContainsFunc(l.streams, func(o *stream) bool { return o != s && o.next <= s.next && now.Sub(o.used) < aheadLease }) {
		return
	}
	for i, _ := l.search(s.last); i < len(l.items) && l.items[i].end <= s.next; {
		if it := l.items[i]; it.state == ready && it.pins == 0 && !it.leased.After(now) {
			c.removeLocked(it)
		} else {
			i++
		}
	}
}

// widen raises a stream's window, as far as its limits and what it has read so far allow.
func (b *Bucket) widen(s *stream, to int) {
	s.window = max(s.window, min(to, 4*s.bytes, int(min(windowBytesMax, b.cache.capacity/2))))
}

// noteStallLocked widens the window of a stream that has to wait.
func (b *Bucket) noteStallLocked(log *model.RemoteLog, at position, now time.Time) {
	l := b.cache.logLocked(at.lineage)
	if s := l.streamAt(at.offset); s != nil {
		s.used = now
		b.widen(s, 2*max(s.window, b.blockBytes))
		b.maybePlanLocked(log, l, s, now)
	}
}

func (b *Bucket) maybePlanLocked(log *model.RemoteLog, l *cachedLog, s *stream, now time.Time) {
	if _, ok := b.nextAheadLocked(log, l, s, now); ok && !s.planning {
		s.planning = true
		b.cache.group.Go(func() { b.plan(log, s) })
	}
}

// nextAheadLocked returns the first offset in a stream's window that the cache lacks, if it is to be read now.
func (b *Bucket) nextAheadLocked(log *model.RemoteLog, l *cachedLog, s *stream, now time.Time) (model.Offset, bool) {
	c := &b.cache
	if s.window < b.blockBytes || len(c.waiting) > 0 || now.Sub(l.failed) < aheadPause || c.ctx.Err() != nil || c.quota.delay(now) > 0 {
		return 0, false
	}
	next, bytes := s.next, 0
	first, _ := l.search(next)
	for i, it := range l.items[first:] {
		if it.start > next {
			break
		}
		if i > 0 {
			bytes += it.bytes
		}
		next = it.end
		if bytes >= s.window || i == windowItemsMax {
			return 0, false
		}
	}
	return next, next >= log.Start && next < log.End
}

// plan queues downloads until a stream's window is full. It has its own goroutine, since it may wait for manifests.
func (b *Bucket) plan(log *model.RemoteLog, s *stream) {
	c := &b.cache
	var object entry
	var reached model.Offset
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		l, now := c.logLocked(lineageOf(log.Manifest)), time.Now()
		next, ok := b.nextAheadLocked(log, l, s, now)
		if !ok {
			break
		}
		if next < reached { // it has evicted its own blocks, for a manifest perhaps
			s.window /= 2
			break
		}
		reached = next
		if next >= object.end {
			var err error
			c.mu.Unlock()
			object, err = b.locate(c.ctx, log, next)
			c.mu.Lock()
			if err != nil {
				l.failed = time.Now()
				break
			}
			continue
		}
		// Several requests share the window, so that some are under way while the reader is in the first.
		it := b.newRunLocked(l, &object, next, min(s.window/8, runBytesMax))
		if !c.makeRoomLocked(it, now) {
			s.window -= s.window / 4
			break
		}
		reached = it.end
		l.insert(it)
		c.reserveLocked(it)
		c.advanceLocked()
	}
	s.planning = false
	c.advanceLocked()
}
