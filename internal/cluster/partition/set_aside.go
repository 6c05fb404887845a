package partition

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/printable"
)

// truncatedKeptFor is how long the records that an unclean or doubtful election has cut stay on a replica's disk.
const truncatedKeptFor = 7 * 24 * time.Hour

// asides lists the directories with records that were set aside.
type asides struct {
	mu  sync.Mutex // a leaf
	all []storage.Aside
}

func (a *asides) add(found storage.Aside) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.all, found) {
		a.all = append(a.all, found)
	}
}

// existingAsides returns the directories that an operator has not removed.
func (s *Set) existingAsides() []storage.Aside {
	s.asides.mu.Lock()
	all := slices.Clone(s.asides.all)
	s.asides.mu.Unlock()
	return slices.DeleteFunc(all, func(a storage.Aside) bool {
		_, err := s.options.FS.Stat(a.Path)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// removeExpiredAsides removes the records whose time is up. A removal that fails is repeated by the next call.
func (s *Set) removeExpiredAsides(now time.Time) {
	for _, a := range s.existingAsides() {
		if a.Expires.IsZero() || now.Before(a.Expires) {
			continue
		}
		err := s.options.FS.RemoveAll(a.Path)
		s.logger.Info("Removed the records that an election has cut", "dir", a.Path, "error", err)
	}
}

// keepCut copies the records aside that a Truncate or StartOver is about to remove, if the effect says so. Deleted records are not copied.
func (p *Partition) keepCut(e replica.Effect) error {
	if e.Keep == replica.Discard {
		return nil
	}
	from, expires := p.State().Start, time.Time{}
	if e.Kind == replica.Truncate {
		from = max(from, e.Offset)
	}
	if e.Keep == replica.KeepForAWhile {
		expires = time.Now().Add(truncatedKeptFor)
	}
	a, ok, err := p.log().CopyAside(from, expires)
	if !ok {
		return err
	}
	p.set.asides.add(a)
	if e.Keep == replica.KeepForEver {
		p.set.logger.Error("The leader lacks committed records, and no decision to give them up is recorded; they are set aside",
			"partition", p.name, "from", from, "to", p.log().EndOffset(), "dir", a.Path)
	} else {
		p.set.logger.Warn("Set aside the records that an election cuts; they may have been acknowledged",
			"partition", p.name, "from", from, "to", p.log().EndOffset(), "dir", a.Path, "until", a.Expires)
	}
	return nil
}

// asideAlarm describes a directory with records that were set aside.
func (s *Set) asideAlarm(a storage.Aside) nodeinfo.Alarm {
	alarm := nodeinfo.Alarm{Topic: a.Of.Topic, Partition: int32(a.Of.Partition), Path: a.Path}
	read := "Read them with: " + printable.Command("chronik log dump --records %s", a.Path)
	if a.Kind == storage.AsideUnreplayed && !s.hasOnlyReplica() {
		a.Kind = storage.AsideDamaged // other replicas have its records
	}
	switch a.Kind {
	case storage.AsideUnreplayed:
		alarm.Kind = nodeinfo.DamagedReplica
		alarm.Reason = "The journal was damaged or missing after a power loss. Partitions without another replica may have lost the " +
			"records that were acknowledged last, and give their offsets to new ones."
		alarm.Remedy = "Check the disk. Produce again what is missing, and then remove the directory."
	case storage.AsideDamaged:
		alarm.Kind, alarm.Reason = nodeinfo.DamagedCopyKept, "Damaged files were set aside."
		alarm.Remedy = "Check the disk. Remove the directory when all partitions have a leader and their replicas are in sync."
	case storage.AsideDiverged:
		alarm.Kind = nodeinfo.CommittedRecordsKept
		alarm.Reason = "The leader lacks committed records, and no decision to give them up is recorded. This may be their only copy."
		alarm.Remedy = "Produce again what is needed, and then remove the directory. " + read
	case storage.AsideTruncated:
		alarm.Kind = nodeinfo.RecordsSetAside
		alarm.Reason = fmt.Sprintf("An election has cut records that may have been acknowledged. They are kept until %s.",
			a.Expires.UTC().Format(time.RFC3339))
		alarm.Remedy = "Produce again what is needed. " + read
	case storage.AsideUnconfirmed:
		alarm.Kind = nodeinfo.RecordsSetAside
		alarm.Reason = "The replica has started over while the object store was down. Its old records are kept until the store confirms them."
		alarm.Remedy = "Bring the object store back. The node then removes the directory."
	}
	return alarm
}

// hasOnlyReplica reports whether this node has a partition that no other node has.
func (s *Set) hasOnlyReplica() bool {
	for p := range s.All() {
		if p.state.Load().ReplicaCount() == 1 {
			return true
		}
	}
	return false
}
