package partition

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Below metadata.version 32, a log's start was only in a file of each replica. The leader saved it at once and the followers later,
// so after a kill they differ. A node that opens such logs for the first time has the controller record their starts, which are
// called inherited. The highest then holds for all replicas (ADR 31).
//
// After a crash between opening a log and that record, the start no longer counts as inherited. No record is lost then: a replica
// that begins later than the others is copied again.

// findInheritedStarts notes the inherited starts, before any log is opened.
func (l *LogDirs) findInheritedStarts() error {
	for _, name := range l.table.names() {
		for _, d := range l.table.entry(name).at {
			start, err := d.Disk.InheritedStart(name)
			if err != nil {
				return fmt.Errorf("read the start of %s: %w", name, err)
			}
			if start == 0 {
				continue
			}
			// The label tells the log from that of a deleted topic with the same name.
			if topic, err := storage.ReadTopicID(l.options.FS, d.dir(name)); err == nil {
				l.inherited.Store(partitionID{topic, name.Partition}, start)
			}
		}
	}
	return nil
}

// allowInheritedStart keeps a replica from taking its inherited start for damage until the controller has answered.
func (h *host) allowInheritedStart(to *placement) {
	if start, ok := h.inherited.Load(to.id()); ok {
		to.view.Decisions.Start = max(to.view.Decisions.Start, start.(model.Offset))
	}
}

// RecordInheritedStarts has the controller record the inherited starts. It is called after the first Apply, and before the node is
// unfenced. It returns when they are committed, or ctx has ended.
func (r *Retention) RecordInheritedStarts(ctx context.Context) error {
	var changes []controller.LogStartChange
	for key, start := range r.inherited.Range {
		id := key.(partitionID)
		changes = append(changes, controller.LogStartChange{
			Topic: id.topic, Partition: id.partition, LeaderEpoch: model.NoLeaderEpoch, Start: start.(model.Offset),
		})
	}
	for some := range slices.Chunk(changes, startsAtOnce) {
		for {
			attempt, cancel := context.WithTimeout(ctx, confirmWait)
			_, err := r.options.Metadata.Submit(attempt, controller.AdvanceLogStarts{Node: r.node, Changes: some})
			cancel()
			if err == nil {
				break
			}
			if retry.Sleep(ctx, reportRetry) != nil {
				return fmt.Errorf("record where the logs of an earlier release start: %w", err)
			}
		}
	}
	r.inherited.Clear()
	return nil
}
