package storage

import (
	"fmt"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
)

// While a node is down, an operator may move a partition's directory to another log directory, as is usual with Kafka when a disk is
// full. Two things stay behind: the log's writes in the journal, and its record in the offset files. Both follow it at the next
// start. For example, orders-0 is moved from /a to /b after a kill:
//
//  1. The replay of /a's journal finds no orders-0 there, and writes to /b/orders-0. It notes in /a's ledger how far the log is durable.
//  2. FollowMovedLogs passes that record to /b, so the log is held to all that /a knew about it.
//
// If no log directory has orders-0, step 1 sets the records aside instead. The directory may come back at any later start, into any
// log directory. Step 2 then shows that it ends too early, and it is reported like any other log that has lost its end.

// hasArrived reports whether a partition's directory here may have come from another disk, and has not been in use here since. That
// matters if the other disk is an old copy: its writes and its record must not be applied to a log that has gone on without them.
func (d *Disk) hasArrived(tp model.TopicPartition, from *Disk) (bool, error) {
	if d == from || !d.HasSegments(tp) {
		return false, nil
	}
	here, err := d.record(tp)
	if err != nil {
		return false, err
	}
	there, err := from.record(tp)
	// A start replays the journals before it gives any log a new manifest, even if a coarse clock shows the same time for both.
	known, usedThere := here.ledger, max(there.ledger.Revision, d.cutOf(tp))
	return known.revision() == 0 || known.Revision < usedThere && known.ReplayedAt <= usedThere, err
}

// cutOf returns the revision at which a closed log was last created or truncated, or 0 if its manifest cannot be read.
func (d *Disk) cutOf(tp model.TopicPartition) int64 {
	m, err := readManifest(d.fs, filepath.Join(d.dir, tp.String(), ManifestFile))
	if err != nil {
		return 0
	}
	return m.Cut
}

// findMoved returns the disk to which a partition that this one lacks may have been moved, or nil.
func (d *Disk) findMoved(tp model.TopicPartition, disks []*Disk) (*Disk, error) {
	for _, to := range disks {
		if arrived, err := to.hasArrived(tp, d); arrived || err != nil {
			return to, err
		}
	}
	return nil, nil
}

// FollowMovedLogs gives each of a node's disks the records of the logs that were moved there by hand. It is called after all their
// journals are replayed, and before any log is opened.
//
// It returns the logs that may have come from any other directory, even from one that the node no longer has: those that it has
// followed, and those that their own disk has no record of. The latter include logs that are too new to have one.
func FollowMovedLogs(disks []*Disk) (map[model.TopicPartition]bool, error) {
	moved := make(map[model.TopicPartition]bool)
	for _, d := range disks {
		if err := d.passOnRecords(disks, moved); err != nil {
			return nil, fmt.Errorf("look for partitions that were moved to or from %s: %w", d.dir, err)
		}
	}
	return moved, nil
}

// passOnRecords is FollowMovedLogs for one disk.
func (d *Disk) passOnRecords(disks []*Disk, moved map[model.TopicPartition]bool) error {
	absent, err := d.records()
	if err != nil {
		return err
	}
	entries, err := d.fs.ReadDir(d.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		tp, ok := ParsePartitionDir(e.Name)
		if ok && absent[tp].ledger.revision() == 0 {
			moved[tp] = true
		}
		delete(absent, tp)
	}
	var left []model.TopicPartition
	followed := make(map[*Disk][]model.TopicPartition)
	for tp, record := range absent {
		to, err := d.findMoved(tp, disks)
		if err != nil {
			return err
		}
		if to == nil {
			continue
		}
		left = append(left, tp)
		// A record outlives the deletion of its log for a while. It is not about a later log of that name.
		if cut := to.cutOf(tp); cut != 0 && cut <= record.ledger.revision() {
			d.logger.Info("A partition was moved to another log directory", "tp", tp.String(), "from", d.dir, "to", to.dir)
			moved[tp], followed[to] = true, append(followed[to], tp)
		}
	}
	for to, logs := range followed {
		err := to.changeLedger(func(p *offsetFiles) {
			for _, tp := range logs {
				*p.recordLocked(tp) = absent[tp]
			}
		})
		if err != nil {
			return ignoreNoSpace(err) // a full disk has to start
		}
	}
	if len(left) == 0 {
		return nil
	}
	// A log that comes back must not look as if it had never left, whether its record has followed it or not.
	return ignoreNoSpace(d.changeLedger(func(p *offsetFiles) {
		for _, tp := range left {
			p.dropLocked(tp)
		}
	}))
}
