package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
)

// SetCleaner replaces CompactionBackoff and CompactionMapBytes of Options.Maintenance, and ends the present pause.
func (s *Set) SetCleaner(backoff time.Duration, mapBytes int) {
	s.altered.Store(&Maintenance{CompactionBackoff: backoff, CompactionMapBytes: mapBytes})
	signal(s.rescan)
}

func (s *Set) cleaner() *Maintenance { return cmp.Or(s.altered.Load(), &s.options.Maintenance) }

// compactLoop compacts the logs that need it, round after round, and pauses after a round that
// has changed nothing. A node without compacted topics waits for one.
func (s *Set) compactLoop(ctx context.Context) {
	for ctx.Err() == nil {
		changed, compacted := s.compactRound(ctx, time.Now())
		if changed {
			continue
		}
		var backoff <-chan time.Time
		if compacted {
			backoff = time.After(s.cleaner().CompactionBackoff)
		}
		select {
		case <-ctx.Done():
		case <-s.rescan:
		case <-backoff:
		}
	}
}

// compactRound compacts each log that needs it once, the dirtiest first. A log that fails does
// not stop the others. It reports whether a log has changed, and whether there are compacted ones
// at all.
func (s *Set) compactRound(ctx context.Context, now time.Time) (changed, compacted bool) {
	candidates, compacted := s.compactionCandidates(now)
	if len(candidates) > 0 && !s.settingsAreCurrent(ctx) {
		return false, compacted
	}
	for _, n := range candidates {
		if ctx.Err() != nil {
			break
		}
		changed = s.compact(n, now) || changed
	}
	return changed, compacted
}

// errRemoteOnly keeps the cleaner from removing a tombstone while the records that it deletes stay in the object store. Only
// a changed default of cleanup.policy gets a topic there.
var errRemoteOnly = errors.New("some of its records are only in the object store")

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
func (s *Set) compactionCandidates(now time.Time) (all []compactionCandidate, compacted bool) {
	held := make(map[*Partition]bool)
	for p := range s.All() {
		values := p.values.Load()
		if !values.Compact {
			continue
		}
		compacted, held[p] = true, true
		n := compactionCandidate{partition: p, config: logConfig(*values), stable: p.Offsets().LastStable}
		if s.uncleanable.inBackoff(p, n.config, now) {
			continue
		}
		// On a follower HasRemoteOnly is not enough, so the metadata has to agree: the follower's log may also begin above
		// the log start because the follower has learned of a deletion that its metadata does not have yet.
		if state := p.State(); p.HasRemoteOnly() && (state.Leading || state.Remote.LocalStart > state.Start) {
			s.markUncleanable(n, now, errRemoteOnly)
			continue
		}
		c, err := p.log().Cleanable(model.TimestampOf(now), p.belowCheckpoint(n.stable))
		if err != nil {
			s.markUncleanable(n, now, err)
			continue
		}
		needed := false
		n.ratio = c.Ratio
		if c.DirtyBytes > 0 {
			needed, n.overdue = needsCompaction(values, c)
		}
		if needed && !(n.overdue && s.uncleanable.paused(p, now)) {
			all = append(all, n)
		}
	}
	s.uncleanable.retain(held)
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
func (s *Set) compact(n compactionCandidate, now time.Time) bool {
	p, began := n.partition, time.Now()
	end, err := p.finalEnd(min(n.stable, p.Offsets().LastStable))
	if err != nil {
		s.markUncleanable(n, now, err)
		return false
	}
	o := storage.CleanOptions{Now: now, EndOffset: end, MapBytes: s.cleaner().CompactionMapBytes}
	p.mu.Lock()
	o.Copied, o.Copying = p.mu.replica.Copied(began)
	p.mu.Unlock()
	cleaned, err := p.log().Clean(o)
	if err != nil {
		s.markUncleanable(n, now, err)
		return false
	}
	took := time.Since(began)
	if cleaned.SegmentsRead > 0 && p.State().Remote.Exists() { // the remote log may now have to be rewritten
		p.notify()
	}
	if n.overdue {
		s.uncleanable.pause(p, now.Add(took+max(s.cleaner().CompactionBackoff, took)))
	}
	if s.uncleanable.cleaned(p) {
		s.logger.Info("A log that could not be compacted was compacted", "topic", p.name.Topic, "partition", p.name.Partition)
	}
	s.logger.Debug("compacted a log", "partition", p.name, "bytes_read", cleaned.BytesRead,
		"bytes_written", cleaned.BytesWritten, "records_kept", cleaned.RecordsKept, "took", took)
	return cleaned.SegmentsRead > 0
}

// markUncleanable marks a log as uncleanable for a while after a failed compaction, and logs that once. Failures
// because the log was closed or truncated, or its disk fenced, are ignored.
func (s *Set) markUncleanable(n compactionCandidate, now time.Time, err error) {
	if errors.Is(err, storage.ErrClosed) || errors.Is(err, storage.ErrFenced) || errors.Is(err, storage.ErrCleanStopped) {
		return
	}
	if _, damaged := errors.AsType[*storage.CorruptError](err); damaged { // invalid records, in contrast, are on every replica
		n.partition.reportDamage(err)
	}
	name := n.partition.name
	again, known := s.uncleanable.add(n.partition, n.config, now, err)
	if known {
		s.logger.Debug("a log still cannot be compacted", "partition", name, "again_in", again, "error", err)
		return
	}
	s.logger.Warn("Compaction of a log failed and is paused: it keeps all its records, and other logs are still compacted",
		"topic", name.Topic, "partition", name.Partition, "again_in", again, "error", err, "help", compactionHelp(err))
}

// Uncleanable returns why a partition's log could not be compacted, or nil.
func (s *Set) Uncleanable(p *Partition) error {
	if why := s.uncleanable.why(p); why != "" {
		return fmt.Errorf("compact %s: %s", p.name, why)
	}
	return nil
}
