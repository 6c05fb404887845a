package partition

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Scrub configures the background check, which reads every log back from its disk, pass after pass.
type Scrub struct {
	// BytesPerSecond limits the reading of each log directory (log.scrub.bytes.per.second). 0 turns the check off.
	BytesPerSecond int64
	// Interval is the longest rest between two passes (log.scrub.interval.ms).
	Interval time.Duration
}

const (
	// scrubDelay lets a node that has just started catch up first.
	scrubDelay = 10 * time.Second
	// The rest after a pass is scrubRestFactor times as long as the pass, and at least scrubRestMin. So a small node is checked
	// often, and none spends much of its time on it.
	scrubRestFactor, scrubRestMin = 20, time.Minute
	// scrubCostMin is the least that a step is charged, in bytes: disks limit operations as well as bytes.
	scrubCostMin = 32 << 10
	// A pause is at least scrubPauseFactor times as long as its step took, so that the check yields to a slow or busy disk.
	scrubPauseFactor = 4
	// scrubSaveEvery is how much of a pass a crash may undo.
	scrubSaveEvery = 10 * time.Second
)

// rest returns how long to wait after a pass that took so long.
func (c Scrub) rest(pass time.Duration) time.Duration {
	return min(max(scrubRestFactor*pass, scrubRestMin), c.Interval)
}

// pause returns how long to wait after a step.
func (c Scrub) pause(step storage.ScrubStep) time.Duration {
	atRate := time.Duration(max(step.Bytes, scrubCostMin)) * time.Second / time.Duration(c.BytesPerSecond)
	return max(atRate-step.Took, scrubPauseFactor*step.Took)
}

// scrubFile says how far the pass over a log directory has come, so that a node which restarts often still reaches every log.
// Only a pass that is long or interrupted creates it. It is not synced: if it is lost, the pass begins again.
//
//	0                version
//	1767225600       when the last complete pass ended, in Unix seconds; 0: unknown
//	orders-3 1200    where to go on; "- 0" between passes
const (
	scrubFile     = ".scrub"
	scrubFormat   = "0\n%d\n%s %d\n"
	scrubBytesMax = 1 << 10
	// scrubBeginning sorts before the name of every partition.
	scrubBeginning = "-"
)

// scrubStats is what a directory's scrubber shares with the metrics.
type scrubStats struct {
	mu    sync.Mutex
	stats storage.ScrubStats
}

// update changes the counts, and returns them.
func (s *scrubStats) update(change func(*storage.ScrubStats)) storage.ScrubStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.stats)
	return s.stats
}

func (s *scrubStats) get() storage.ScrubStats { return s.update(func(*storage.ScrubStats) {}) }

// ScrubStats returns the counts of the background check in the log directory with a Directory.Name.
func (l *LogDirs) ScrubStats(name string) storage.ScrubStats {
	if d := l.named(name); d != nil {
		return d.scrubbed.get()
	}
	return storage.ScrubStats{}
}

// scrubber checks the logs of one directory, in the order of their names.
type scrubber struct {
	*host
	dir *directory

	name    string // of the partition that is being checked
	offset  model.Offset
	hasFile bool
	savedAt time.Time
	floor   pacing.Floor
}

// runScrubber checks a directory's logs until ctx ends. Every start ends an interrupted pass and then makes a whole one: disks are
// often damaged while their node is down, and alarms do not outlive the process.
func runScrubber(ctx context.Context, h *host, d *directory) {
	config := h.options.Maintenance.Scrub
	if config.BytesPerSecond == 0 {
		return
	}
	c := scrubber{host: h, dir: d, name: scrubBeginning}
	c.load()
	for rest := min(scrubDelay, config.Interval); retry.Sleep(ctx, rest) == nil; {
		began := time.Now()
		if c.name != scrubBeginning {
			c.pass(ctx)
		}
		if ctx.Err() == nil {
			c.pass(ctx)
		}
		rest = config.rest(time.Since(began))
	}
}

// pass checks the logs from the current one on.
func (c *scrubber) pass(ctx context.Context) {
	var reader storage.Scrubber // its buffers are freed between passes
	complete := true
	c.savedAt = time.Now()
	for _, p := range c.remaining() {
		if name := p.name.String(); name != c.name {
			c.name, c.offset = name, 0
		}
		switch err := c.check(ctx, &reader, p); {
		case ctx.Err() != nil:
			c.save()
			return
		case errors.Is(err, storage.ErrFenced):
			return
		case err == nil, errors.Is(err, storage.ErrClosed): // deleted, or moved: a move checks what it copies
		default:
			complete = false
			c.logger.Warn("The background check could not read a log; the next pass tries again", "partition", p.name, "error", err)
		}
	}
	c.name, c.offset = scrubBeginning, 0
	if complete {
		c.dir.scrubbed.update(func(s *storage.ScrubStats) { s.Completed = time.Now() })
	}
	if c.hasFile {
		c.save()
	}
}

// check checks a log from the current offset on. It reports damage, and goes on behind the damaged segment.
func (c *scrubber) check(ctx context.Context, reader *storage.Scrubber, p *Partition) error {
	log := p.log()
	for end := log.EndOffset(); ; {
		err := reader.Check(log, c.offset, func(step storage.ScrubStep) error { return c.pace(ctx, step) })
		if !isDamage(err) {
			return err
		}
		c.dir.scrubbed.update(func(s *storage.ScrubStats) { s.Damaged++ })
		p.reportDamage(err)
		segment, _ := log.NoteDamage(err)
		if segment.To <= c.offset || segment.To >= end {
			return nil
		}
		c.offset = segment.To
	}
}

// remaining returns the directory's partitions that this pass has not finished, in order.
func (c *scrubber) remaining() []*Partition {
	var all []*Partition
	names := make(map[*Partition]string)
	for p := range c.table.all() {
		if name := p.name.String(); p.dir.Load() == c.dir && name >= c.name {
			all, names[p] = append(all, p), name
		}
	}
	slices.SortFunc(all, func(a, b *Partition) int { return strings.Compare(names[a], names[b]) })
	return all
}

// pace records a step, and waits until the next one is due and the disk has room for it.
func (c *scrubber) pace(ctx context.Context, step storage.ScrubStep) error {
	c.dir.scrubbed.update(func(s *storage.ScrubStats) { s.Bytes += int64(step.Bytes) })
	c.offset = max(c.offset, step.Checked)
	if time.Since(c.savedAt) >= scrubSaveEvery {
		c.save()
	}
	config := c.options.Maintenance.Scrub
	next := time.Now().Add(config.pause(step))
	c.dir.Disk.Yield(ctx, &c.floor, step.Bytes, 0)
	return retry.Sleep(ctx, time.Until(next))
}

func (c *scrubber) path() string { return filepath.Join(c.dir.Path, scrubFile) }

// load reads scrubFile. One that makes no sense is ignored.
func (c *scrubber) load() {
	data, err := vfs.ReadFile(c.options.FS, c.path(), scrubBytesMax)
	if err != nil {
		return
	}
	c.hasFile = true
	var completed, offset int64
	var name string
	if _, err := fmt.Sscanf(string(data), scrubFormat, &completed, &name, &offset); err != nil {
		return
	}
	c.name, c.offset = name, model.Offset(offset)
	if at := time.Unix(completed, 0); completed > 0 && at.Before(time.Now()) {
		c.dir.scrubbed.update(func(s *storage.ScrubStats) { s.Completed = at })
	}
}

// save writes scrubFile, unless the disk is full.
func (c *scrubber) save() {
	c.savedAt = time.Now()
	if c.dir.Disk.Full() != nil {
		return
	}
	c.hasFile = true
	completed := max(c.dir.scrubbed.get().Completed.Unix(), 0)
	if err := vfs.WriteFile(c.options.FS, c.path(), fmt.Appendf(nil, scrubFormat, completed, c.name, int64(c.offset))); err != nil {
		c.logger.Debug("the background check could not save its progress", "error", err)
	}
}
