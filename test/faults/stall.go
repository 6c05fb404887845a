//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/disk"
	"github.com/chronik/chronik/test/faults/plan"
)

// slowSync is how long an fsync takes on a slow disk: five a second, as on a cloud volume that has used up its credits.
const slowSync = 200 * time.Millisecond

// A throttled disk does throttledSpared fsyncs at full speed, and then none for throttledStall. That makes a node try its remedies
// for a disk at its limit, which change the path of appends while they go on.
const throttledSpared, throttledStall = 30, 40 * time.Millisecond

// stallDisk makes the victim's disk slow, throttled or hung. It reports when the node has given up its leaders, but does not judge
// that, because another fault may leave nobody to take them.
func (s *injector) stallDisk(ctx context.Context, b activeFault, imp *impact) error {
	defer s.lockSyncs(b.node.ID)()
	began := time.Now()
	slow, how, longest := disk.Slowness{Each: slowSync}, "", time.Until(b.end)+serviceMax
	if b.Kind == plan.HungDisk {
		slow.Each = longest
	} else if b.rng.IntN(2) == 0 {
		slow, how = disk.Slowness{Each: throttledStall, Spared: throttledSpared}, "throttled; "
	}
	before, err := b.node.ErrorCounts()
	if err = errors.Join(err, b.node.Stall(slow, longest)); err != nil {
		return err
	}
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	leading := "it leads to the end"
	var watching sync.WaitGroup
	watching.Go(func() {
		if s.awaitLeadingNothing(within, b.node.ID) {
			leading = fmt.Sprintf("it leads nothing after %.1f s", time.Since(began).Seconds())
		}
	})
	b.awaitService()
	err = b.node.Stall(slow, time.Until(b.end))
	watching.Wait()
	if err != nil {
		return err
	}
	sleepUntil(ctx, b.end)
	after, err := b.node.ErrorCounts()
	delayed := after.Delayed - before.Delayed
	imp.effective, imp.what = delayed > 0, fmt.Sprintf("%s%d syncs delayed; %s", how, delayed, leading)
	return err
}

// awaitLeadingNothing reports whether a node has ceased to lead partitions and the metadata quorum before ctx ended.
func (s *injector) awaitLeadingNothing(ctx context.Context, node int) bool {
	for sleepUntil(ctx, time.Now().Add(watchEvery)) {
		list, err := s.admin.Partitions(ctx)
		if err != nil || slices.ContainsFunc(list, func(p admin.Partition) bool { return p.Leader == node }) {
			continue
		}
		if controller, err := s.admin.Controller(ctx); err == nil && controller != node {
			return true
		}
	}
	return false
}
