package partition

import (
	"context"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// Evictions has new local starts.
type Evictions map[*Partition]model.Offset

// EvictCopied makes room on the disks that are low on space: whatever local retention says, it removes the segments that
// are in the object store. It seals active segments that are copied in part, so that a later call can remove those.
// evict advances the local starts whose copies it can confirm. EvictCopied returns how many local starts have advanced.
func (r *Retention) EvictCopied(ctx context.Context, evict func(Evictions)) (evicted int) {
	short := r.dirs.lowOnSpace()
	if len(short) == 0 {
		return 0
	}
	candidates := make(map[*Partition]model.Offset) // with their local starts
	wanted := make(Evictions)
	for p := range r.table.all() {
		if ctx.Err() != nil {
			return 0
		}
		remote, log, values := p.State().Remote, p.log(), p.Values()
		// With remote.log.delete.on.disable the remote log may be about to go, and all that is evicted with it.
		if !remote.Exists() || remote.Compacted || values.Compact || values.Remote.Discard ||
			!slices.Contains(short, p.dir.Load()) {
			continue
		}
		if log.SegmentBase(math.MaxInt64) < remote.End {
			p.logRetentionFailure(log.Seal())
			p.notify() // the rest of a sealed segment is copied at once
		}
		start := log.SegmentBase(remote.End)
		if start > max(remote.LocalStart, log.StartOffset()) {
			wanted[p] = start
		}
		candidates[p] = remote.LocalStart
	}
	evict(wanted)
	for p, before := range candidates {
		if ctx.Err() == nil {
			p.Eviction.RemoveBelowStart()
		}
		if p.State().Remote.LocalStart > before {
			evicted++
		}
	}
	for _, d := range short {
		d.Disk.RemoveDeleted()
	}
	return evicted
}

// AdvanceLocalStarts has the controller commit local starts. The partitions' states show which it has taken.
func (r *Retention) AdvanceLocalStarts(ctx context.Context, starts Evictions) error {
	changes := make([]controller.LocalStartChange, 0, len(starts))
	for p, start := range starts {
		changes = append(changes, controller.LocalStartChange{Topic: p.topic, Partition: p.name.Partition, LocalStart: start})
	}
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	for some := range slices.Chunk(changes, startsAtOnce) {
		if _, err := r.options.Metadata.Submit(ctx, controller.AdvanceLocalStarts{Changes: some}); err != nil {
			return err
		}
	}
	return nil
}
