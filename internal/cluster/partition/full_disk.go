package partition

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// Full returns why producers are refused because the partition's disk is full, or nil.
func (p *Partition) Full() error { return p.log().Full() }

// Evictions has new local starts.
type Evictions map[*Partition]model.Offset

// EvictCopied makes room on the disks that are low on space: whatever local retention says, it removes the segments that
// are in the object store. It seals active segments that are copied in part, so that a later call can remove those.
// evict advances the local starts whose copies it can confirm. EvictCopied returns how many local starts have advanced.
func (s *Set) EvictCopied(ctx context.Context, evict func(Evictions)) (evicted int) {
	short := slices.DeleteFunc(slices.Clone(s.directories), func(d *directory) bool { return !d.Disk.LowOnSpace() })
	if len(short) == 0 {
		return 0
	}
	candidates := make(map[*Partition]model.Offset) // with their local starts
	wanted := make(Evictions)
	for p := range s.All() {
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
			p.RemoveBelowStart()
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
func (s *Set) AdvanceLocalStarts(ctx context.Context, starts Evictions) error {
	changes := make([]controller.LocalStartChange, 0, len(starts))
	for p, start := range starts {
		changes = append(changes, controller.LocalStartChange{Topic: p.topic, Partition: p.name.Partition, LocalStart: start})
	}
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	for some := range slices.Chunk(changes, startsAtOnce) {
		if _, err := s.options.Metadata.Submit(ctx, controller.AdvanceLocalStarts{Changes: some}); err != nil {
			return err
		}
	}
	return nil
}

// appendFollower appends the leader's batches, unless the disk is full. Internal topics, such as committed offsets,
// may use the reserve, as they do on leaders.
func (p *Partition) appendFollower(batches []byte) error {
	if !strings.HasPrefix(p.name.Topic, "__") {
		if err := p.Full(); err != nil {
			return err
		}
	}
	_, err := p.log().AppendFollower(batches)
	return err
}

// fullDiskPause is longer than any disk stays full; resumeWhenSpace ends the pause.
const fullDiskPause = 365 * 24 * time.Hour

// pauseIfFullLocked reports whether the leader's data was refused because the disk is full, and if so pauses the
// follower until there is space. Like a slow follower it drops out of the ISR and is sent nothing; later it continues
// where it was.
func (p *Partition) pauseIfFullLocked(err error, now time.Time) bool {
	if !errors.Is(err, storage.ErrNoSpace) {
		return false
	}
	p.mu.pausedUntil = now.Add(fullDiskPause)
	time.AfterFunc(refusedPause, p.resumeWhenSpace)
	return true
}

// resumeWhenSpace sends the leader the follower's position again once the disk has room.
func (p *Partition) resumeWhenSpace() {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.mu.failed != nil:
	case p.Full() != nil:
		time.AfterFunc(refusedPause, p.resumeWhenSpace)
	default:
		now := time.Now()
		p.mu.pausedUntil = now
		p.mu.replica.Reconnect(now)
		p.applyInMemoryLocked(StreamSends, now)
	}
}
