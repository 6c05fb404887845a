package partition

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

// inheritedStarts has the log starts that an old release has saved, and that the metadata may lack.
//
// Below metadata.version 32, a log's start was only in a file of each replica. The leader saved it at once and the followers later,
// so after a kill they differ. A node that opens such logs for the first time has the controller record their starts, and the highest
// then holds for all replicas (ADR 31). A replica outside the ISR waits until it is back, which shows that the records it has deleted
// are the leader's.
//
// If the node stops before that, the start no longer counts as inherited. No record is lost then: a replica that begins later than
// the others is copied again.
type inheritedStarts struct {
	starts  sync.Map      // of partitionID to model.Offset
	applied chan struct{} // signals that the metadata has changed
}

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
				l.inherited.starts.Store(partitionID{topic, name.Partition}, start)
			}
		}
	}
	return nil
}

// allow keeps a replica from taking its inherited start for damage.
func (i *inheritedStarts) allow(to *placement) {
	if start, ok := i.starts.Load(to.id()); ok {
		to.view.Decisions.Start = max(to.view.Decisions.Start, start.(model.Offset))
	}
}

// runInheritedStarts has the inherited starts recorded, until ctx ends.
func (r *Retention) runInheritedStarts(ctx context.Context) {
	for {
		select {
		case <-r.inherited.applied:
		case <-ctx.Done():
			return
		}
		for r.recordInheritedStarts(ctx) != nil {
			if retry.Sleep(ctx, reportRetry) != nil {
				return
			}
		}
	}
}

// recordInheritedStarts submits the inherited starts of the open replicas that are in the ISR, and forgets those that the metadata
// does not need.
func (r *Retention) recordInheritedStarts(ctx context.Context) error {
	image := r.image.Load()
	var changes []controller.LogStartChange
	for key, inherited := range r.inherited.starts.Range {
		id := key.(partitionID)
		p, t := r.table.find(id), image.Topics.ByID(id.topic)
		if p == nil || t == nil {
			continue
		}
		start := min(inherited.(model.Offset), p.log().StartOffset()) // a log that has diverged starts over at the leader's start
		switch {
		case !controller.LacksInheritedStart(t, id.partition, start):
			r.inherited.starts.Delete(id)
		case t.Partitions[id.partition].Trusts(r.node):
			changes = append(changes, controller.LogStartChange{Topic: id.topic, Partition: id.partition, LeaderEpoch: model.NoLeaderEpoch, Start: start})
		}
	}
	for some := range slices.Chunk(changes, startsAtOnce) {
		attempt, cancel := context.WithTimeout(ctx, confirmWait)
		_, err := r.options.Metadata.Submit(attempt, controller.AdvanceLogStarts{Node: r.node, Changes: some})
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}
