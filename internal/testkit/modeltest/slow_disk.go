package modeltest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// hung is the delay of a disk that does not answer, in milliseconds.
const hung = 3_600_000

// slowness delays the syncs of a process.
type slowness struct {
	delay        time.Duration
	onlySegments bool  // of partitions
	spared       int64 // so many syncs take no time before each one that is delayed
	syncs        atomic.Int64
	ended        chan struct{} // closed when the disk is repaired
}

// slowDisk makes each sync of a node take a while, or hang until the node is repaired.
func (w *world) slowDisk(a arguments) bool {
	p := w.markFaulty(a).process
	p.setSlowness(&slowness{delay: a.duration("ms"), ended: make(chan struct{})})
	return p.Running()
}

// setSlowness ends the syncs that wait, and delays later ones unless s is nil.
func (p *process) setSlowness(s *slowness) {
	if old := p.slowness.Swap(s); old != nil {
		close(old.ended)
	}
}

// awaitDisk returns when a slow disk has got to an operation.
func (p *process) awaitDisk(op vfs.Op) {
	s, w := p.slowness.Load(), p.watch.world
	if s == nil || !slices.Contains([]vfs.OpKind{vfs.OpSync, vfs.OpSyncData, vfs.OpSyncDir, vfs.OpSyncVolume}, op.Kind) ||
		s.onlySegments && (!strings.HasSuffix(op.Name, ".log") || strings.Contains(op.Name, storage.MetadataLogDir)) {
		return
	}
	if s.syncs.Add(1)%(s.spared+1) != 0 {
		return
	}
	select {
	case <-time.After(s.delay):
		w.count(syncDelayed)
	case <-s.ended:
	case <-w.stalls.next():
		w.tracef("        %s of %s ends early: a goroutine waits for a mutex", op.Kind, op.Name)
	}
}

// crashBetweenGenerations crashes a node whose journal has begun a generation, and has not yet retired the one before. That
// takes no time unless syncs of segments do.
func (w *world) crashBetweenGenerations(a arguments) bool {
	p := w.markFaulty(a).process
	p.setSlowness(&slowness{delay: 400 * time.Millisecond, onlySegments: true, ended: make(chan struct{})})
	for range 15 {
		if !p.Running() || !w.write(arguments{"partition": a["partition"], "acks": -1, "kib": 1}) {
			break
		}
		if slices.ContainsFunc(logDirs(w.cluster["log-dirs"]), func(dir string) bool { return hasTwoGenerations(p.watch.disk, dir) }) {
			return w.crash(a)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return false
}

// crashThrottled crashes a node while it tries the remedies for a disk at its limit (pacing.Allowance). The disk stalls after every few
// syncs, and a producer writes without a pause: until the time is up, or the node spaces its commits, which takes about three seconds.
func (w *world) crashThrottled(a arguments) bool {
	const spared, stall = 15, 80 * time.Millisecond
	p := w.markFaulty(a).process
	p.setSlowness(&slowness{delay: stall, spared: spared, ended: make(chan struct{})})
	end := time.Now().Add(a.duration("ms"))
	// The rounds are bounded too: writes that need not wait for this node take almost no time, and may each begin a segment.
	for rounds := a.duration("ms") / stall; rounds > 0 && time.Now().Before(end); rounds-- {
		for range spared {
			if !w.write(arguments{"partition": a["partition"], "acks": -1}) || !p.Serving() {
				return false
			}
			time.Sleep(time.Millisecond) // the network may have no latency
		}
		if p.spacesCommits() {
			w.count(crashWhileSpacing)
			break
		}
	}
	return w.crash(a)
}

// spacesCommits reports whether the node's metrics show a distance between the commits of a journal.
func (p *process) spacesCommits() bool {
	var page strings.Builder
	m, err := p.Broker.NewMetrics()
	return err == nil && m.Write(&page, metrics.Dialect{}) == nil &&
		slices.ContainsFunc(strings.Split(page.String(), "\n"), func(line string) bool {
			return strings.HasPrefix(line, "chronik_log_dir_commit_spacing_seconds{") && !strings.HasSuffix(line, " 0")
		})
}

func hasTwoGenerations(fs vfs.FS, logDir string) bool {
	has := func(slot int) bool { return hasBatchAt(fs, filepath.Join(logDir, journal.Dir, fmt.Sprint(slot)), 0) }
	return has(0) && has(1)
}
