package doctor

import (
	"errors"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
)

// watched gives the first node a second reading, with delays of 80 ms for the given time, and 3,000 writes and 10 MB a second.
// The first reading has counted a long history of delays.
func watched(c testFacts, delayedFor time.Duration) {
	c.h.Commits = &host.Commits{Delayed: 1000, Waited: time.Hour, DelayedFor: time.Hour, LastDelayed: c.Now}
	c.d.Device = host.Device{Name: "sda", Writes: 7, Bytes: 7}
	later := host.Directory{Device: host.Device{Name: "sda", Writes: 15_007, Bytes: 50e6 + 7, Busy: WatchTime}}
	c.n.Later = host.Page{
		Time: c.Now.Add(WatchTime), Directories: []host.Directory{later, later}, Syncs: host.Syncs{Count: c.h.Syncs.Count + 500},
		Commits: &host.Commits{Bytes: 5e6, Delayed: 1100, Waited: time.Hour + 8*time.Second, DelayedFor: time.Hour + delayedFor},
	}
}

func TestADiskAtItsLimitIsFound(t *testing.T) {
	f := expect(t, WritesName)
	limited := func(change func(testFacts)) func(testFacts) {
		return func(c testFacts) {
			watched(c, 4*time.Second)
			change(c)
		}
	}
	f(Warning, "for 80% of the last 5s, appends waited 80ms for their fsync; sda was 100% busy with 3000 writes/s and 10.0 MB/s Producers",
		limited(func(testFacts) {}))
	f(Warning, "allows 3000 writes/s) Producers wait as long, and more load makes it worse. Raise the cgroup's",
		limited(func(c testFacts) { c.n.Later.Directories[0].Device.WritesMax = 3000 }))
	f(Warning, "allows 99.0 MB/s) Producers wait as long, and more load makes it worse. Give the volume",
		limited(func(c testFacts) { c.n.Later.Directories[0].Device.BytesMax = 99e6 }))
	f(Warning, "the node made 100 fsyncs/s for 1.0 MB/s", limited(func(c testFacts) { c.n.Later.Directories = nil }))
	f(Unchecked, "second time: no", limited(func(c testFacts) { c.n.LaterErr = errors.New("no") }))
	f(Unchecked, "restarted", limited(func(c testFacts) { c.n.Later.Commits = &host.Commits{} }))
	f(OK, "", limited(func(c testFacts) { c.h.Commits.LastDelayed = c.Now.Add(-time.Minute) }))
	f(OK, "", func(c testFacts) { watched(c, time.Second) })
	spaced := func(before, after time.Duration) func(testFacts) {
		return func(c testFacts) {
			watched(c, 0)
			c.h.Commits.LastDelayed, c.h.Commits.Spacing, c.n.Later.Commits.Spacing = time.Time{}, before, after
		}
	}
	f(Warning, "keeps its fsyncs 2ms apart; sda was 100% busy with 3000 writes/s", spaced(time.Millisecond, 2*time.Millisecond))
	f(OK, "", spaced(time.Millisecond, 0))
	idleDisk := func(delayedFor time.Duration) func(testFacts) {
		return func(c testFacts) {
			watched(c, delayedFor)
			c.n.Later.Directories[0].Device.Busy = 3 * time.Second
		}
	}
	f(OK, "", idleDisk(3*time.Second))
	f(Warning, "shortage of CPU", idleDisk(4*time.Second))
}

func TestOnlyRecentOverflowsAreReported(t *testing.T) {
	f := expect(t, WritesName)
	overflowed := func(ago time.Duration) func(testFacts) {
		return func(c testFacts) { c.h.Commits.Journal = &host.Journal{Overflows: 7, LastOverflow: c.Now.Add(-ago)} }
	}
	f(Warning, "no room 1m0s ago (for 7 appends", overflowed(time.Minute))
	f(OK, "journal in use, no journal", overflowed(time.Hour))
	f(OK, "", func(c testFacts) { c.h.Commits.Journal = &host.Journal{} })
}
