package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
)

// Cleaner compacts a node's logs.
type Cleaner struct {
	*host
	rescan      chan struct{}               // capacity 1: settings or partitions have changed
	altered     atomic.Pointer[Maintenance] // see Configure
	uncleanable uncleanable
}

// Configure replaces CompactionBackoff and CompactionMapBytes of Options.Maintenance, and ends the present pause.
func (c *Cleaner) Configure(backoff time.Duration, mapBytes int) {
	c.altered.Store(&Maintenance{CompactionBackoff: backoff, CompactionMapBytes: mapBytes})
	signal(c.rescan)
}

func (c *Cleaner) config() *Maintenance { return cmp.Or(c.altered.Load(), &c.options.Maintenance) }

// run compacts the logs that need it, round after round, and pauses after a round that
// has changed nothing. A node without compacted topics waits for one.
func (c *Cleaner) run(ctx context.Context) {
	for ctx.Err() == nil {
		changed, compacted := c.compactRound(ctx, time.Now())
		if changed {
			continue
		}
		var backoff <-chan time.Time
		if compacted {
			backoff = time.After(c.config().CompactionBackoff)
		}
		select {
		case <-ctx.Done():
		case <-c.rescan:
		case <-backoff:
		}
	}
}

// compactRound compacts each log that needs it once, the dirtiest first. A log that fails does
// not stop the others. It reports whether a log has changed, and whether there are compacted ones
// at all.
func (c *Cleaner) compactRound(ctx context.Context, now time.Time) (changed, compacted bool) {
	candidates, compacted := c.compactionCandidates(now)
	if len(candidates) > 0 && !c.settingsAreCurrent(ctx) {
		return false, compacted
	}
	pace := c.pace()
	for _, n := range candidates {
		if ctx.Err() != nil {
			break
		}
		changed = c.compact(n, now, pace) || changed
	}
	return changed, compacted
}

// compactionLagShare is the part of the shortest max.compaction.lag.ms for which a round may yield to commits. A log that reaches its
// lag during a round waits for the end of that.
const compactionLagShare = 10

// pace returns the options that say how a round that begins now yields to commits.
func (c *Cleaner) pace() (o storage.CleanOptions) {
	lag := time.Duration(math.MaxInt64)
	for p := range c.table.all() {
		if values := p.values.Load(); values.Compact {
			o.Growth += p.log().Growth()
			lag = min(lag, cmp.Or(logConfig(*values).MaxCompactionLag, lag))
		}
	}
	o.Due = time.Now().Add(lag / compactionLagShare)
	return o
}

// compactionCandidate is a log that is due for compaction.
type compactionCandidate struct {
	partition *Partition
	config    storage.Config
	// stable is the last stable offset before the settings were confirmed: later records may have been
	// written under other ones.
	stable  model.Offset
	ratio   float64 // share of the log that is not compacted yet
	overdue bool    // max.compaction.lag.ms is the only reason
}

// compactionCandidates returns the logs that are due for compaction and not backing off, the dirtiest first, and whether
// the node has any compacted topic.
func (c *Cleaner) compactionCandidates(now time.Time) (all []compactionCandidate, compacted bool) {
	held := make(map[*Partition]bool)
	for p := range c.table.all() {
		values := p.values.Load()
		if !values.Compact {
			continue
		}
		compacted, held[p] = true, true
		n := compactionCandidate{partition: p, config: logConfig(*values), stable: p.Offsets().LastStable}
		if c.uncleanable.inBackoff(p, n.config, now) {
			continue
		}
		limits := p.limits()
		if limits.noCompaction != nil {
			c.markUncleanable(n, now, limits.noCompaction)
			continue
		}
		dirty, err := p.log().Compactor().Cleanable(model.TimestampOf(now), min(n.stable, limits.keptFrom))
		if err != nil {
			c.markUncleanable(n, now, err)
			continue
		}
		needed := false
		n.ratio = dirty.Ratio
		if dirty.DirtyBytes > 0 {
			needed, n.overdue = needsCompaction(values, dirty)
		}
		if needed && !(n.overdue && c.uncleanable.paused(p, now)) {
			all = append(all, n)
		}
	}
	c.uncleanable.retain(held)
	slices.SortFunc(all, func(a, b compactionCandidate) int { return cmp.Compare(b.ratio, a.ratio) })
	return all, compacted
}

// needsCompaction decides as Kafka does: more of the log than min.cleanable.dirty.ratio has to be
// dirty, not just as much. A log that was never compacted is dirty as a whole. A ratio of 1.0
// leaves compaction to max.compaction.lag.ms.
func needsCompaction(values *settings.TopicValues, c storage.Cleanable) (needed, overdue bool) {
	if c.Ratio > values.MinCleanableDirtyRatio {
		return true, false
	}
	return c.MustClean, c.MustClean
}

// compact compacts a log once, and reports whether that changed it.
func (c *Cleaner) compact(n compactionCandidate, now time.Time, o storage.CleanOptions) bool {
	p, began := n.partition, time.Now()
	end, err := p.finalEnd(min(n.stable, p.Offsets().LastStable))
	if err != nil {
		c.markUncleanable(n, now, err)
		return false
	}
	o.Now, o.EndOffset, o.MapBytes = now, end, c.config().CompactionMapBytes
	p.mu.Lock()
	o.Copied, o.Copying = p.mu.replica.Copied(began)
	p.mu.Unlock()
	cleaned, err := p.log().Compactor().Clean(o)
	if err != nil {
		c.markUncleanable(n, now, err)
		return false
	}
	took := time.Since(began)
	if cleaned.SegmentsRead > 0 { // whoever keeps a copy of the log may now have to rewrite it
		p.notify()
	}
	if n.overdue {
		c.uncleanable.pause(p, now.Add(took+max(c.config().CompactionBackoff, took)))
	}
	if c.uncleanable.cleaned(p) {
		c.logger.Info("A log that could not be compacted was compacted", "topic", p.name.Topic, "partition", p.name.Partition)
	}
	c.logger.Debug("compacted a log", "partition", p.name, "bytes_read", cleaned.BytesRead,
		"bytes_written", cleaned.BytesWritten, "records_kept", cleaned.RecordsKept, "took", took)
	return cleaned.SegmentsRead > 0
}

// finalEnd returns the offset below which even a truncation to limits.keptFrom cannot change the outcome of a transaction. It is the
// lower of stable, the current last stable offset, and the last stable offset that the log had at keptFrom. Compaction and copies
// stay below it, because they depend on whether a transaction has committed.
//
// Example: a transaction writes at 10 and commits at 30, and keptFrom is 20. The truncation would remove the marker, and the
// transaction may then be aborted, so finalEnd is 10.
func (p *Partition) finalEnd(stable model.Offset) (model.Offset, error) {
	end := p.limits().keptFrom
	if end == openEnd {
		return stable, nil
	}
	end, err := p.log().StableAt(end)
	return min(stable, end), err
}

// markUncleanable marks a log as uncleanable for a while after a failed compaction, and logs that once. Failures
// because the log was closed or truncated, or its disk fenced, are ignored.
func (c *Cleaner) markUncleanable(n compactionCandidate, now time.Time, err error) {
	if errors.Is(err, storage.ErrClosed) || errors.Is(err, storage.ErrFenced) || errors.Is(err, storage.ErrCleanStopped) {
		return
	}
	if _, damaged := errors.AsType[*storage.CorruptError](err); damaged { // invalid records, in contrast, are on every replica
		n.partition.reportDamage(err)
	}
	name := n.partition.name
	again, known := c.uncleanable.add(n.partition, n.config, now, err)
	if known {
		c.logger.Debug("a log still cannot be compacted", "partition", name, "again_in", again, "error", err)
		return
	}
	c.logger.Warn("Compaction of a log failed and is paused: it keeps all its records, and other logs are still compacted",
		"topic", name.Topic, "partition", name.Partition, "again_in", again, "error", err, "help", compactionHelp(err))
}

// Uncleanable returns why a partition's log could not be compacted, or nil.
func (c *Cleaner) Uncleanable(p *Partition) error {
	if why := c.uncleanable.why(p); why != "" {
		return fmt.Errorf("compact %s: %s", p.name, why)
	}
	return nil
}
