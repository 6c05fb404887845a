package storage

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Consumers normally fetch from the leader, so nobody reads what a follower writes. With three replicas that would
// waste two thirds of the page cache, and a node that catches up would evict what consumers are about to read. So a
// follower keeps only the end of its log cached, for lagging consumers in case it becomes leader, and evicts the
// rest once it is synced (docs/adr/0015).
const (
	// A log's pages are dropped in steps of a quarter of what it keeps, within these bounds. Pages that are freed early are used again
	// for the next writes, which costs much less than fresh ones.
	evictBytesMin, evictBytesMax = 256 << 10, 8 << 20
	// recentFetch is for how long after a fetch from this follower (KIP-392) nothing is evicted.
	recentFetch = 10 * time.Second
)

// evictionState tracks how much of a follower's active segment has been evicted. commitState.syncing guards it.
type evictionState struct {
	base    model.Offset // of the segment
	evicted int64        // dropped from memory up to this position
}

// evictFollowerPages evicts a follower's synced records from the page cache, unless consumers read them. The caller holds
// syncing.
func (l *Log) evictFollowerPages(u *unsynced) {
	if u.active == nil || l.disk.followerCacheBytes == 0 || !l.isFollower.Load() {
		return
	}
	f := &l.eviction
	if f.base != u.base {
		*f = evictionState{base: u.base}
	}
	kept := l.disk.followerCacheBytes / max(l.disk.points.opened.Load(), 1)
	n := u.size - kept - f.evicted
	if n < min(max(kept/4, evictBytesMin), evictBytesMax) || time.Since(time.Unix(0, l.lastRead.Load())) < recentFetch {
		return
	}
	n = n / evictBytesMin * evictBytesMin
	u.active.Evict(f.evicted, n)
	f.evicted += n
}
