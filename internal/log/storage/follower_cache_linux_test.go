package storage

import (
	"bytes"
	"testing"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A follower's log leaves the page cache, except its end. Those of leaders, and those that
// consumers read, stay.
func TestFollowersRecordsLeaveThePageCache(t *testing.T) {
	const batch, total = 1 << 20, 40 << 20
	for name, c := range map[string]struct {
		follows, reads, keeps bool
		share                 int64
	}{
		"a follower":                    {follows: true, share: 4 << 20},
		"one of thousands":              {follows: true, share: 1},
		"a follower with memory enough": {follows: true, share: total, keeps: true},
		"a follower with no limit":      {follows: true, keeps: true},
		"a follower that is read":       {follows: true, share: 4 << 20, reads: true, keeps: true},
		"a leader":                      {share: 1, keeps: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := sendfileFixture(t)
			b.needsCachestat()
			config := *b.log.config()
			config.SegmentBytes = 2 * total
			b.log.SetConfig(config)
			b.disk.followerCacheBytes = c.share
			for at := b.log.EndOffset(); b.log.Size() < total; at++ {
				if c.follows {
					bl := record.NewBuilder(record.BuildOptions{BaseOffset: at})
					bl.Append(testNow, nil, bytes.Repeat([]byte("v"), batch))
					_, err := b.log.AppendFollower(bl.Build())
					b.must(err)
				} else {
					b.appendLarge(batch)
				}
				b.sync()
				if c.reads {
					_, err := b.log.Read(Read{From: at, To: at + 1, MaxBytes: 1})
					b.must(err)
				}
			}
			// The kernel may reclaim a synced page at any time, so only the absence of pages is checked in its cache.
			evicted := b.log.eviction.evicted
			if (evicted == 0) != c.keeps || b.log.Size()-evicted < min(c.share, total) {
				t.Errorf("%d of %d bytes are evicted", evicted, b.log.Size())
			}
			file, _ := vfs.OSFile(b.log.active().file.File)
			if !c.keeps && vfs.InMemory(file, 0, 4<<10) && vfs.InMemory(file, 16<<20, 4<<10) {
				t.Error("the evicted records are in memory")
			}
		})
	}
}
