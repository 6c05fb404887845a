//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/chronik/chronik/test/faults/disk"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/plan"
)

// failReads makes reads fail with EIO on a running node: all of them, or those of some segments. The node may exit in the first case.
func (s *injector) failReads(ctx context.Context, b activeFault, imp *impact) error {
	files := []uint64{disk.AllFiles}
	if b.Kind == plan.BadDisk {
		s.markDiskFailed(b.node.ID)
	} else {
		files = s.oldestLedSegments(ctx, b)
	}
	before, err := b.node.ErrorCounts()
	if err = errors.Join(err, b.node.FailReads(files...)); err != nil {
		return err
	}
	b.hold(ctx)
	after, err := b.node.ErrorCounts()
	failed := after.Unread - before.Unread
	imp.effective, imp.what = failed > 0, fmt.Sprintf("%d reads failed", failed)
	return errors.Join(err, b.node.FailReads())
}

// oldestLedSegments returns the inode of the oldest segment of one partition that the victim leads, for each topic that is read from
// its start during a fault.
func (s *injector) oldestLedSegments(ctx context.Context, b activeFault) (files []uint64) {
	all, _ := s.admin.Partitions(ctx) // without them, the fault has no effect
	hit := map[string]bool{}
	for _, p := range all {
		if p.Leader != b.node.ID || hit[p.Topic] || p.Topic != topic && load.ProbeTopics()[p.Topic] == 0 {
			continue
		}
		segments, _ := filepath.Glob(filepath.Join(b.node.Dir(), "data", fmt.Sprintf("%s-%d", p.Topic, p.Number), "*.log"))
		if len(segments) == 0 {
			continue
		}
		if info, err := os.Stat(segments[0]); err == nil { // it may have left the disk just now
			files, hit[p.Topic] = append(files, info.Sys().(*syscall.Stat_t).Ino), true
		}
	}
	return files
}
