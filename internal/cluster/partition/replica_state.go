package partition

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/retry"
)

// replicaStateFile says which replicas this node should have, and how far it knows each to be committed (ADR 39). It has the format
// of normalFile, with that offset after each normal epoch. A line before that one has the leader epoch of the last committed record in the
// place of the normal epoch. A file of release 0.6 or earlier has no such lines.
//
// It follows normalFile a moment later, and so is the second opinion on it: a normal epoch that is only here shows that normalFile
// is missing or outdated. It may lag behind, so an entry counts only while normalFile has the same epoch.
const replicaStateFile = "replica-checkpoint"

// replicaStateDelay gathers changes for one write of replicaStateFile.
const replicaStateDelay = 200 * time.Millisecond

// replicaPoint is an entry of normalFile or replicaStateFile.
type replicaPoint struct {
	normal    model.LeaderEpoch
	committed model.Offset
	// lastEpoch is the leader epoch of the record before committed, if hasLastEpoch is set.
	lastEpoch    model.LeaderEpoch
	hasLastEpoch bool
}

// replicaPoints is the content of replicaStateFile.
type replicaPoints struct {
	wake chan struct{} // capacity 1

	mu      sync.Mutex // held while the file is written; after normalEpochs.write, and before the table's lock and Partition.mu
	points  map[partitionID]replicaPoint
	written []byte
}

// load reads both files. If the normal epochs are damaged, it calls Options.Incomplete, and then rebuilds them from
// replicaStateFile.
func (n *normalEpochs) load(held func() map[partitionID]bool) error {
	points, err := readPoints(n.options.FS, filepath.Join(n.options.Dir, replicaStateFile), true)
	switch {
	case errors.Is(err, errPointsDamaged):
		n.logger.Warn("The replica state file is damaged, and is written again", "error", err)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	n.replicaState.points = points
	normal, err := readPoints(n.options.FS, filepath.Join(n.options.Dir, normalFile), false)
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(points) == 0:
		return nil
	case err == nil:
		err = n.checkNotOutdated(normal, points, sync.OnceValue(held))
	case !errors.Is(err, errPointsDamaged) && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err == nil {
		n.set(normal)
		return nil
	}
	if n.options.Incomplete == nil {
		return err
	}
	if err := n.options.Incomplete(err); err != nil {
		return err
	}
	n.set(points)
	return n.rewrite()
}

// checkNotOutdated returns an error if the replica state knows of a later epoch than normalFile. An entry that normalFile lacks may have
// been dropped with its partition, so it counts only if the partition's directory exists.
func (n *normalEpochs) checkNotOutdated(normal, points map[partitionID]replicaPoint, held func() map[partitionID]bool) error {
	for id, point := range points {
		known, ok := normal[id]
		if ok && known.normal < point.normal || !ok && held()[id] {
			return fmt.Errorf("%s is older than %s", filepath.Join(n.options.Dir, normalFile), replicaStateFile)
		}
	}
	return nil
}

// knownBefore returns what an earlier process knew of a replica: its normal epoch, and how far it was committed.
func (n *normalEpochs) knownBefore(id partitionID) replicaPoint {
	normal := n.of(id)
	n.replicaState.mu.Lock()
	defer n.replicaState.mu.Unlock()
	if point, ok := n.replicaState.points[id]; ok && point.normal == normal {
		return point
	}
	return replicaPoint{normal: normal}
}

// checkEpochs returns a *storage.CorruptError if a log has a leader epoch that cannot be right.
//
// After a crash the last batches have their epochs only in their headers, outside the CRC. Suppose that offset 7 was committed in epoch 2,
// and reads 3 on this disk. This replica would conclude that each sound leader lacks its record, and have them marked lost one after
// the other. Or it would be elected, and could not begin an epoch below that of its batch. Outside the ISR it would follow, and report
// the record that it cuts as one that the leader has lost.
func (r *reconciler) checkEpochs(to *placement, log *storage.Log, known replicaPoint) error {
	reached := to.next.LeaderEpoch
	// With a normal epoch beyond the partition's, it is the metadata that has gone back.
	if known.normal == model.NoLeaderEpoch || known.normal > reached {
		return nil
	}
	trusted := to.next.Trusts(r.node)
	if trusted { // any other replica cuts such a batch when it follows
		if err := log.CheckLatestEpoch(reached); err != nil {
			return err
		}
	}
	// A mirror's cut or an unclean election may have replaced the record. An only replica has nobody to disagree with.
	replaced := to.view.Cut.Epoch > known.normal || !trusted && to.view.Decisions.Unclean > known.normal
	if !known.hasLastEpoch || replaced || log.EndOffset() < known.committed || to.next.ReplicaCount() == 1 {
		return nil
	}
	return log.CheckEpochAt(known.committed-1, known.lastEpoch)
}

// replicaStateLoop writes the file soon after it was asked to, until ctx ends.
func (n *normalEpochs) replicaStateLoop(ctx context.Context) {
	for {
		select {
		case <-n.replicaState.wake:
		case <-ctx.Done():
			return
		}
		if retry.Sleep(ctx, replicaStateDelay) != nil {
			return
		}
		if n.writeReplicaState() != nil {
			return // the disk is fenced, which stops the node
		}
	}
}

// writeReplicaState brings the file up to date. It never gets ahead of normalFile.
func (n *normalEpochs) writeReplicaState() error {
	n.write.Lock()
	points := n.points()
	c := &n.replicaState
	c.mu.Lock()
	n.write.Unlock()
	defer c.mu.Unlock()
	for id, point := range points {
		if before := c.points[id]; before.normal == point.normal {
			point = before
		}
		if p := n.table.find(id); p != nil {
			p.mu.Lock()
			point.committed = p.mu.replica.Committed()
			point.lastEpoch, point.hasLastEpoch = p.log().EpochAt(point.committed - 1)
			p.mu.Unlock()
		}
		points[id] = point
	}
	return n.writePointsLocked(points)
}

// forgetReplicaState durably removes a partition's entry.
func (n *normalEpochs) forgetReplicaState(id partitionID) error {
	c := &n.replicaState
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.points[id]; !ok {
		return nil
	}
	points := maps.Clone(c.points)
	delete(points, id)
	return n.writePointsLocked(points)
}

func (n *normalEpochs) writePointsLocked(points map[partitionID]replicaPoint) error {
	c := &n.replicaState
	data := formatPoints(points, true)
	if bytes.Equal(data, c.written) || len(points)+len(c.points) == 0 {
		return nil
	}
	c.points, c.written = points, slices.Clip(data)
	return n.options.Disk.WriteFile(replicaStateFile, data)
}
