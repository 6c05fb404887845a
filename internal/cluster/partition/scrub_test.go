package partition

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// stepPerSecond is the rate at which each step in a small segment takes a second.
const stepPerSecond = scrubCostMin

// startScrub starts the background check as a new process does, and returns just before its first pass. It needs virtual time.
func (n *node) startScrub(bytesPerSecond int64) (stop func()) {
	n.set.options.Maintenance.Scrub = Scrub{BytesPerSecond: bytesPerSecond, Interval: 24 * time.Hour}
	for name := range n.set.table.troubled() {
		n.set.table.update(name, func(e *entry) { e.loss = loss{} })
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, d := range n.set.Dirs.all {
		d.scrubbed.stats = storage.ScrubStats{}
		running.Go(func() { runScrubber(ctx, n.set.host, d) })
	}
	stop = func() { cancel(); running.Wait() }
	n.t.Cleanup(stop)
	time.Sleep(scrubDelay - time.Millisecond)
	return stop
}

// scrubbedAfter lets time pass, and returns the counts of the first directory.
func (n *node) scrubbedAfter(d time.Duration) storage.ScrubStats {
	time.Sleep(d)
	synctest.Wait()
	return n.set.Dirs.ScrubStats(n.set.Dirs.all[0].Name)
}

// scrubbedNode has two logs of a megabyte, which take some 32 seconds each at stepPerSecond.
func scrubbedNode(t *testing.T) (n *node, bytes int64) {
	n = newNode(t, vfs.NewMem())
	n.startDisk()
	n.topic("t", 1, 2)
	for p := range n.set.All() {
		for range 32 {
			n.produce(p, AcksAll, strings.Repeat("x", 31<<10))
		}
		bytes += p.log().Size()
	}
	return n, bytes
}

func TestScrubKeepsToTheRateOfEachStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, bytes := scrubbedNode(t)
		n.produce(n.partition(), AcksAll, strings.Repeat("x", 900<<10)) // larger than one read
		bytes += 900 << 10
		for _, rate := range []int64{1 << 20, 32 << 10} {
			stop, pass := n.startScrub(rate), time.Duration(bytes)*time.Second/time.Duration(rate)
			if got := n.scrubbedAfter(pass / 2); got.Bytes > bytes*6/10 {
				t.Errorf("at %d, half-way through %d bytes: %+v", rate, bytes, got)
			}
			got := n.scrubbedAfter(pass)
			if got.Bytes < bytes || got.Bytes > bytes*21/20 || got.Completed.IsZero() || got.Damaged > 0 || n.scrubbedAfter(10*pass) != got {
				t.Errorf("at %d, it does not rest after %d bytes: %+v", rate, bytes, got)
			}
			stop()
		}
		n.startScrub(0)
		if got := n.scrubbedAfter(time.Hour); got.Bytes > 0 {
			t.Errorf("turned off: %+v", got)
		}
	})
}

// No run is long enough for one segment.
func TestScrubResumesAfterRestarts(t *testing.T) {
	for _, killed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n, bytes := scrubbedNode(t)
			path := filepath.Join("data", scrubFile)
			var got storage.ScrubStats
			for run := 0; got.Completed.IsZero(); run++ {
				stop := n.startScrub(stepPerSecond)
				got = n.scrubbedAfter(25 * time.Second)
				saved, err := vfs.ReadFile(n.fs, path, scrubBytesMax)
				require.NoError(t, err)
				stop()
				if killed {
					require.NoError(t, vfs.WriteFile(n.fs, path, saved))
				}
				if run == 8 || got.Damaged > 0 {
					t.Fatalf("killed %t, run %d: %+v, at %q", killed, run, got, saved)
				}
				bytes -= got.Bytes
			}
			n.startScrub(stepPerSecond)
			if after := n.scrubbedAfter(0); bytes > 0 || after.Completed.Unix() != got.Completed.Unix() {
				t.Errorf("%d bytes were skipped; completed at %v, and after a restart at %v", bytes, got.Completed, after.Completed)
			}
		})
	}
}

func TestScrubSurvivesAnyProgressFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, bytes := scrubbedNode(t)
		for _, text := range []string{"", "0\n0\nt-", "0\n0\nt-0 -5\n", "0\n0\nt-1 99999999999\n", "0\n0\nzzz 3\n"} {
			require.NoError(t, vfs.WriteFile(n.fs, filepath.Join("data", scrubFile), []byte(text)))
			stop := n.startScrub(1 << 20)
			if got := n.scrubbedAfter(scrubRestMin / 2); got.Bytes < bytes || got.Damaged > 0 {
				t.Errorf("%q: %+v", text, got)
			}
			stop()
		}
	})
}

func TestScrubNotesDamageForAsLongAsItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := scrubbedNode(t)
		f, err := n.fs.OpenReadWrite("data/t-0/00000000000000000000.log")
		require.NoError(t, err)
		defer f.Close()
		_, err = f.WriteAt([]byte("?"), 2*record.HeaderSize)
		require.NoError(t, err)
		for run, lasts := range []time.Duration{30 * time.Second, 70 * time.Second, time.Hour} { // the first ends in the other log
			stop := n.startScrub(stepPerSecond)
			got, damage := n.scrubbedAfter(lasts), n.partition().log().Damage()
			if got.Damaged == 0 || len(damage) != 1 {
				t.Errorf("run %d: %+v, damage %+v", run, got, damage)
			}
			if lasts < time.Hour {
				stop()
			}
		}
		n.produce(n.partition(), AcksAll, "it still serves")
		n.expireAll()
		n.scrubbedAfter(time.Hour)
		if damage := n.partition().log().Damage(); len(damage) > 0 {
			t.Errorf("after retention has removed the segment: %+v", damage)
		}
	})
}

func (n *node) expireAll() {
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	n.set.options.Metadata = &fakeController{n: n}
	n.set.Retention.apply(n.t.Context(), model.TimestampOf(time.Now().AddDate(1, 0, 0)))
	n.set.Retention.removeBelowStarts(n.t.Context())
}

// The log has three segments, and changes after each step of a pass in turn.
func TestScrubRaisesNoFalseAlarm(t *testing.T) {
	plain := func(t *testing.T) *node { n := newDisksNode(t, vfs.NewMem()); n.runMoves(); return n }
	tiered := func(t *testing.T) *node { n, _ := withBucket(t); return n }
	f := func(name string, start func(*testing.T) *node, change func(*compacting, *Partition)) {
		for steps := range 7 {
			synctest.Test(t, func(t *testing.T) {
				c := &compacting{node: start(t), now: time.Now()}
				p := c.create(self)
				c.configure("t", "segment.ms", "3600000")
				for i := range 3 {
					c.put(p, "k", "v", time.Duration(6-2*i)*time.Hour)
				}
				log, size := p.log(), p.log().Size()
				c.startScrub(stepPerSecond)
				c.scrubbedAfter(time.Duration(steps) * time.Second)
				change(c, p)
				synctest.Wait()
				if p.log() == log && log.Size() == size {
					t.Fatalf("%s has changed nothing", name)
				}
				time.Sleep(5 * time.Minute)
				for _, d := range c.set.Dirs.all {
					if got := d.scrubbed.get(); got.Damaged > 0 || got.Completed.IsZero() {
						t.Errorf("%s after %d steps: %+v, alarms %+v", name, steps, got, c.set.Alarms())
					}
				}
			})
		}
	}
	f("retention", plain, func(c *compacting, _ *Partition) { c.expireAll() })
	f("compaction", plain, func(c *compacting, _ *Partition) {
		c.configure("t", "cleanup.policy", "compact")
		c.compact(0)
		c.configure("t", "cleanup.policy", "delete") // the gaps stay
	})
	f("truncation", plain, func(c *compacting, p *Partition) { require.NoError(c.t, p.log().TruncateTo(1)) })
	f("a move", plain, func(c *compacting, p *Partition) {
		require.NoError(c.t, c.set.Moves.AlterDirectory(moving, other(p.Directory())))
	})
	f("tiering", tiered, func(c *compacting, p *Partition) {
		c.apply(c.uploadBatches(2, stamped(0, 0, "v", "v")))
		p.Eviction.ReleaseBelow(p.State().Remote.LocalStart)
		c.set.Retention.removeBelowStarts(c.t.Context())
	})
}
