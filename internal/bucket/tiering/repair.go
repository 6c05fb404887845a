package tiering

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// repairsMax limits the partitions that are checked or repaired at once.
	repairsMax = 4
	// Two repairs of a partition are repairPauseMin apart, and up to repairPauseMax while they fail.
	repairPauseMin = 100 * time.Millisecond
	repairPauseMax = 30 * time.Second
)

var errUnrepaired = errors.New("the repair of the partition's copy is not complete yet")

// suspect has a partition's leader check some offsets and the known damage, and repair what it finds. It does not block.
func (c *Copier) suspect(p *partition.Partition, ranges ...Range) {
	c.mu.Lock()
	s := c.mu.suspicions[p]
	first := s == nil
	if first {
		s = new(suspicion)
		c.mu.suspicions[p] = s
	}
	*s = suspicion{ranges: union(s.ranges, ranges), pending: true}
	c.mu.Unlock()
	if first {
		c.repairQueue.add(p)
	}
}

// suspicion is the work for a partition's goroutine in repairLoop. It exists for as long as that goroutine.
type suspicion struct {
	ranges  []Range
	pending bool
}

// takeSuspicion returns the offsets to check next. After false, the partition's goroutine must end.
func (c *Copier) takeSuspicion(p *partition.Partition) ([]Range, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := *c.mu.suspicions[p]
	*c.mu.suspicions[p] = suspicion{}
	if !s.pending {
		delete(c.mu.suspicions, p)
	}
	return s.ranges, s.pending
}

// noteFailedRead suspects an offset, unless its damage is known: consumers retry at lost offsets without end.
func (c *Copier) noteFailedRead(name tier.Name, offset model.Offset) {
	p := c.options.Partitions.Find(name.Topic, name.Partition)
	if p == nil {
		return
	}
	contains := func(d tier.Damage) bool { return d.Start <= offset && offset < d.End }
	if l := c.leadershipOf(p); l == nil || !slices.ContainsFunc(l.knownDamage(), contains) {
		c.suspect(p, Range{offset, offset + 1})
	}
}

// repairLoop runs a goroutine for each suspected partition, until ctx ends.
func (c *Copier) repairLoop(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for c.repairQueue.wait(ctx) {
		for _, p := range c.repairQueue.take() {
			running.Go(func() { c.followSuspicions(ctx, p) })
		}
	}
}

// followSuspicions repairs a partition until nothing is suspected. A follower passes its suspicions to the leader.
func (c *Copier) followSuspicions(ctx context.Context, p *partition.Partition) {
	for failures := 0; ctx.Err() == nil; {
		ranges, ok := c.takeSuspicion(p)
		if !ok {
			return
		}
		if l := c.leadershipOf(p); l == nil || !p.State().Leading {
			c.tellLeader(ctx, p, ranges)
			_ = retry.Sleep(ctx, backoffMax)
		} else if err := c.repair(ctx, l, ranges); err == nil || leadershipEnded(err) || !c.isOpen(p) {
			failures = 0
		} else {
			failures++
			if failures == failuresBeforeWarning && len(l.knownDamage()) > 0 {
				c.options.Logger.Warn("Repairing the copy in the object store fails and is retried", "partition", p.Name(), "error", err)
			}
			c.suspect(p, ranges...)
		}
		_ = retry.Sleep(ctx, retry.Backoff{Min: repairPauseMin, Max: repairPauseMax}.Delay(max(1, failures)))
	}
}

// repair checks some offsets and the known damage, and mends what it can. It returns nil if only lost records remain.
func (c *Copier) repair(ctx context.Context, l *leadership, suspected []Range) error {
	if err := c.repairSlots.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.repairSlots.Release(1)
	if _, doubt := c.options.Folder.Doubt(); doubt != nil {
		return doubt
	}
	// The first check does not hold up copying, so its manifest may be out of date.
	found, err := c.check(ctx, l, union(suspected, RangesOf(l.knownDamage()...)))
	if err != nil || slices.Equal(found, l.knownDamage()) && !l.mendable(found) {
		return err
	}
	if err := l.editing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.editing.Release(1)
	ranges, err := c.rangesToExamine(ctx, l, found)
	if err == nil {
		_, err = c.examineAndMend(ctx, l, ranges)
	}
	return err
}

// rangesToExamine returns the offsets to read in order to find damage again. A damaged manifest has hidden its objects, and
// may have been replaced since, so the existence of each is checked.
func (c *Copier) rangesToExamine(ctx context.Context, l *leadership, found []tier.Damage) ([]Range, error) {
	ranges := RangesOf(found...)
	for _, d := range found {
		if !d.Manifest {
			continue
		}
		listed, err := c.options.Bucket.Check(ctx, l.partition.State().Remote, tier.Check{From: d.Start, To: d.End, Patience: checkPatience})
		if err != nil {
			c.Scrub()
			return nil, err
		}
		ranges = append(ranges, RangesOf(listed...)...)
	}
	return ranges, nil
}

// examineAndMend repairs a partition within some ranges, and returns what is lost. The caller holds l.editing.
func (c *Copier) examineAndMend(ctx context.Context, l *leadership, ranges []Range) ([]tier.Damage, error) {
	found, err := c.examine(ctx, l, ranges)
	if err != nil || !l.mendable(found) {
		return found, err
	}
	if err := c.mend(ctx, l, found); err != nil {
		return nil, err
	}
	again, err := c.rangesToExamine(ctx, l, found)
	if err != nil {
		return nil, err
	}
	found, err = c.examine(ctx, l, append(ranges, again...))
	if err == nil && slices.ContainsFunc(classify(l.partition, found), func(d Damage) bool { return !d.Lost }) {
		err = errUnrepaired
	}
	c.retentionQueue.add(l.partition)
	return found, err
}

// mendable reports whether a repair can change anything.
func (l *leadership) mendable(found []tier.Damage) bool {
	return slices.ContainsFunc(classify(l.partition, found), func(d Damage) bool { return !d.Lost || d.Unlisted() })
}

// check reads the objects that overlap some ascending ranges, and returns all their damage above the log start.
func (c *Copier) check(ctx context.Context, l *leadership, ranges []Range) ([]tier.Damage, error) {
	if len(ranges) == 0 {
		return nil, nil
	}
	state := l.partition.State()
	return c.options.Bucket.Check(ctx, state.Remote, tier.Check{
		From: state.Start, To: state.Remote.End, Deep: true, Patience: checkPatience,
		Skip: func(o tier.Object) bool {
			for len(ranges) > 0 && ranges[0].End <= o.Start {
				ranges = ranges[1:]
			}
			return len(ranges) == 0 || ranges[0].From >= o.End
		},
	})
}

// examine replaces the known damage by that within some ranges. The caller holds l.editing.
//
// Damage counts only if the store was the cluster's before and after the check, since an absent mount is no loss, and if
// the manifest is still current, since the sweep deletes the objects of old ones.
func (c *Copier) examine(ctx context.Context, l *leadership, ranges []Range) ([]tier.Damage, error) {
	folder, manifest := c.options.Folder, l.partition.State().Remote.Manifest
	if err := folder.CheckMarker(ctx); err != nil {
		return nil, err
	}
	found, err := c.check(ctx, l, union(ranges))
	if err != nil {
		return nil, err
	}
	if len(found) > 0 && !slices.Equal(found, l.knownDamage()) {
		if err := errors.Join(folder.ConfirmAll(ctx), c.confirmMetadata(ctx)); err != nil {
			return nil, err
		}
	}
	if l.partition.State().Remote.Manifest != manifest {
		return nil, errObsolete
	}
	c.noteDamage(l, found)
	return found, nil
}

// mend puts damaged objects back, and commits a repaired manifest for those that remain. A compacted log is left to a
// tierpolicy.Rewrite instead.
func (c *Copier) mend(ctx context.Context, l *leadership, found []tier.Damage) error {
	bucket := c.options.Bucket
	return c.editDamaged(ctx, l, found, func(log *model.RemoteLog, name tier.Name, r tier.Repair) (*tier.Edit, error) {
		compacted := log.Compacted || c.settingsOf(l).Compact
		switch r.Damage = bucket.PutBack(ctx, log, r); {
		case len(r.Damage) < len(found) && !l.mendable(r.Damage):
			c.noteRepair()
			return nil, nil
		case compacted && r.Disk != nil && r.DiskStart <= r.Start:
			l.unreadableGeneration.Store(log.Generation)
			return nil, errUnrepaired
		}
		return bucket.Repair(ctx, log, name, r)
	})
}

// editDamaged commits the Edit that change returns, if that has changed anything. The caller holds l.editing. As with a
// copy, a crash before the commit leaves only objects that nothing names.
func (c *Copier) editDamaged(
	ctx context.Context, l *leadership, found []tier.Damage, change func(*model.RemoteLog, tier.Name, tier.Repair) (*tier.Edit, error),
) error {
	slot := slotUnits / c.copiers()
	if err := c.uploadSlots.Acquire(ctx, slot); err != nil {
		return err
	}
	defer c.uploadSlots.Release(slot)
	defer c.checkQueue.add(l.partition)
	_, log, err := c.policyInputs(l)
	if err != nil || !log.Remote.Exists() {
		return err
	}
	j := &job{leadership: l, base: log.Remote}
	name, err := c.nextName(ctx, j)
	if err != nil {
		return err
	}
	r := tier.Repair{Damage: found, Start: log.Start, DiskStart: log.LocalStart, Folders: c.options.Folder.Folders()}
	if log.Stable < log.Remote.End && !log.Diverged && log.LocalStart < log.Remote.End {
		return errors.New("the new leader does not know yet how much is committed")
	} else if !log.Diverged {
		r.Disk = j.source()
	}
	edit, err := change(j.base, name, r)
	if errors.Is(err, errUnrepaired) || err == nil && (edit == nil || !edit.Changed()) {
		return err
	}
	l.uploadGeneration.Store(name.Generation)
	if err != nil {
		return l.partition.ReportDamage(err)
	}
	written, err := edit.Finish(ctx, model.TimestampOf(time.Now()))
	if err != nil {
		return err
	}
	if err := c.options.Folder.Confirm(ctx); err != nil {
		return err
	}
	j.next = new(tierpolicy.Repaired(j.base, written))
	if err = c.commit(ctx, j); err == nil {
		c.noteRepair()
	}
	return err
}

func (c *Copier) noteRepair() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.stats.Repairs++
}
