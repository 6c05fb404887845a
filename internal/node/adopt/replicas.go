package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/txnrecovery"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// replica is one of Kafka's partition directories.
type replica struct {
	inventory.Replica
	dir            *directory
	path           string       // where the directory is during the checks, before Run moves it
	start, cleaned model.Offset // the log start offset and the cleaner offset, from Kafka's offset files

	// The remaining fields are the results of inspectReplica. log stays nil if the directory is not adopted.
	log           *storage.KafkaLog
	producerIDMax model.ProducerID
	leftBehind    []string
	err           error
}

const (
	// replicaConcurrency is how many replicas are processed at a time, to hide the latency of uncached disk reads.
	replicaConcurrency = 16
	// faultsShownMax limits how many faulty partitions are named. Often all have the same fault.
	faultsShownMax = 10
)

// findReplicas adds the partition directories of a log directory to s.replicas.
func (m *machine) findReplicas(s *inspection, d *directory, found listing) {
	if _, clean := found[datadir.CleanFile]; !clean && !d.inUse {
		m.refuse("Kafka did not shut down cleanly on %s, so its logs may be torn: "+
			"start it, let it recover, and stop it with SIGTERM", d.path)
	}
	starts := m.readOffsetFile(found, storage.LogStartFile)
	cleaned := m.readOffsetFile(found, storage.CleanerFile)
	obsolete := 0
	for _, name := range slices.Sorted(maps.Keys(found)) {
		e := found[name]
		switch tp, ok := storage.ParsePartitionDir(name); {
		case !e.IsDir || name == kraft.DirName:
		case ok:
			s.replicas = append(s.replicas, &replica{
				Name: tp, dir: d, path: e.path(), start: starts[tp], cleaned: cleaned[tp],
			})
		case strings.HasSuffix(name, futureSuffix):
			m.refuse("%s is an unfinished move between log directories: start Kafka, and let it complete", e.path())
		case strings.HasSuffix(name, "-delete"), strings.HasSuffix(name, "-stray"):
			obsolete++
		}
	}
	if obsolete > 0 {
		s.LeftBehind = append(s.LeftBehind, fmt.Sprintf("directories in %s that Kafka has marked as deleted or stray: %d",
			d.path, obsolete))
	}
}

func (m *machine) readOffsetFile(found listing, name string) map[model.TopicPartition]model.Offset {
	e := found[name]
	if e.Size == 0 { // Kafka creates the file before it has anything to write
		return nil
	}
	offsets, err := storage.ReadOffsetFile(m.FS, e.parent, name)
	if c, ok := errors.AsType[*storage.CorruptError](err); ok {
		m.refuse("%s is damaged (%s): remove it, start Kafka, and stop it again", c.Path, c.Reason)
	} else if err != nil {
		m.refuseError(err)
	}
	return offsets
}

// inParallel calls do for all replicas, and returns the first error.
func (m *machine) inParallel(step string, all []*replica, do func(*replica) error) error {
	var g errgroup.Group
	var done atomic.Int64
	g.SetLimit(replicaConcurrency)
	for _, r := range all {
		g.Go(func() error {
			err := do(r)
			m.progress(step, int(done.Add(1)), len(all))
			return err
		})
	}
	return g.Wait()
}

// inspectReplicas reads all replicas in s, adds refusals for the faulty ones, and removes from s those that are not
// adopted.
func (m *machine) inspectReplicas(s *inspection) {
	_ = m.inParallel("checking partitions", s.replicas, func(r *replica) error { // the errors are in replica.err
		r.err = m.inspectReplica(s, r)
		return nil
	})
	var faults []error
	seen := make(map[model.TopicPartition]*replica)
	for _, r := range s.replicas {
		for _, line := range r.leftBehind {
			if !slices.Contains(s.LeftBehind, line) {
				s.LeftBehind = append(s.LeftBehind, line)
			}
		}
		switch other := seen[r.Name]; {
		case r.dir.inUse && r.err != nil && !errors.Is(r.err, storage.ErrOldFormat) && !errors.Is(r.err, errShareState):
			// Kafka is still running, so the error may only mean that it has changed a file during the read.
		case r.err != nil:
			faults = append(faults, fmt.Errorf("%s: %w", r.path, withRemedy(r.err)))
		case r.log == nil:
		case other != nil:
			faults = append(faults, fmt.Errorf("%s is in both %s and %s: move the older one elsewhere",
				r.Name, other.dir.path, r.dir.path))
		default:
			seen[r.Name] = r
			s.Replicas++
			s.Bytes += r.log.Bytes
		}
	}
	for _, err := range faults[:min(len(faults), faultsShownMax)] {
		m.refuseError(err)
	}
	if len(faults) > faultsShownMax {
		m.refuse("%d more partitions have such faults", len(faults)-faultsShownMax)
	}
	s.replicas = slices.DeleteFunc(s.replicas, func(r *replica) bool { return r.log == nil })
}

// checkMissing looks for replicas that Kafka's metadata assigns to this broker, but that are in none of its
// directories. A partition's only replica causes a refusal: the partition would start empty, and a forgotten disk
// cannot be added later. Other missing replicas are only reported.
func (m *machine) checkMissing(s *inspection) {
	if s.Metadata == nil {
		return
	}
	found := make(map[model.TopicPartition]bool, len(s.replicas))
	for _, r := range s.replicas {
		found[r.Name] = true
	}
	var replicated, only []model.TopicPartition
	for _, t := range s.Metadata.Topics {
		for number, p := range t.Partitions {
			switch tp := (model.TopicPartition{Topic: t.Name, Partition: model.Partition(number)}); {
			case found[tp] || !slices.Contains(p.Replicas, m.Config.NodeID) || t.Name == sharestate.Topic:
			case len(p.Replicas) == 1:
				only = append(only, tp)
			default:
				replicated = append(replicated, tp)
			}
		}
	}
	if len(only) > 0 {
		m.refuse("partitions whose only replica is on this broker are in none of its directories, such as %s: "+
			"%d. List every disk in "+
			"log.dirs. If they are new or lost, make empty directories of their names, or start Kafka and stop it again",
			only[0], len(only))
	}
	if len(replicated) > 0 {
		s.LeftBehind = append(s.LeftBehind, fmt.Sprintf("replicas of this broker that are in none of its directories, such as %s: %d. "+
			"Check that log.dirs lists every disk", replicated[0], len(replicated)))
	}
}

var errShareState = errors.New("it has the progress of share groups, which chronik stores differently: " +
	"let the groups acknowledge all records, and add --drop-share-groups. They then start by share.auto.offset.reset")

// withRemedy adds to an error of inspectReplica what the operator can do about it.
func withRemedy(err error) error {
	switch c, corrupt := errors.AsType[*storage.CorruptError](err); {
	case errors.Is(err, storage.ErrOldFormat):
		return fmt.Errorf("%w: wait until retention has deleted them, or copy the topic with `chronik mirror`", err)
	case errors.Is(err, storage.ErrUnfinishedSwap):
		return fmt.Errorf("%w: start Kafka, which completes it, and stop it again", err)
	case corrupt:
		return fmt.Errorf("%s is damaged at byte %d (%s): remove %s, start Kafka, let it recover, and stop it again",
			filepath.Base(c.Path), c.Position, c.Reason, datadir.CleanFile)
	}
	return err
}

// inspectReplica reads a replica's topic id, offsets, producers and open transactions into r, for the inventory.
func (m *machine) inspectReplica(s *inspection, r *replica) error {
	log, err := storage.InspectKafkaLog(m.FS, r.path, r.start, r.cleaned)
	if err != nil {
		return err
	}
	if r.Name.Topic == sharestate.Topic {
		if log.Bytes > 0 && !m.DropShareGroups {
			return errShareState
		}
		if log.Bytes > 0 {
			r.leftBehind = []string{"the progress of share groups"}
		}
		return nil
	}
	if r.Topic, err = storage.ReadTopicID(m.FS, r.path); errors.Is(err, fs.ErrNotExist) {
		var known bool
		if r.Topic, known = s.topicID(r.Name); !known {
			r.leftBehind = []string{r.path + ", which has no topic id and is not in the metadata"}
			return nil
		}
	} else if err != nil {
		return err
	}
	if err := m.checkLinkable(r.path); err != nil {
		return err
	}
	producers := log.Producers()
	for _, p := range producers {
		r.producerIDMax = max(r.producerIDMax, p.ProducerID)
	}
	if r.Open, err = txnrecovery.ReadOpen(m.FS, r.path, producers); err != nil {
		return err
	}
	if r.leftBehind, err = txnrecovery.Check(m.FS, r.path, r.Name.Topic); err != nil {
		return err
	}
	if r.Name.Topic == transaction.StateTopic {
		if r.States, err = txnrecovery.ReadStates(m.FS, r.path); err != nil {
			return err
		}
	}
	r.Start = log.Start
	r.End = log.End
	r.LastEpoch = log.LastEpoch
	r.log = log
	return nil
}

// checkLinkable returns an error if a partition directory has a segment file that cannot be hard-linked. Linux
// (fs.protected_hardlinks) refuses links to another user's files without write access.
func (m *machine) checkLinkable(dir string) error {
	files, err := m.FS.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if _, _, ok := storage.ParseSegmentName(f.Name); !ok {
			continue
		}
		if f.Symlink {
			return fmt.Errorf("%s is a symbolic link: replace it by the file", f.Name)
		}
		if err := vfs.CheckAccess(m.FS, entry{f, dir}.path()); err != nil {
			return err
		}
	}
	return nil
}

func (s *inspection) inventory(node model.NodeID) *inventory.Inventory {
	i := &inventory.Inventory{Node: node, ClusterID: s.ClusterID, Metadata: s.Metadata}
	for _, r := range s.replicas {
		i.Replicas = append(i.Replicas, r.Replica)
		i.ProducerIDMax = max(i.ProducerIDMax, r.producerIDMax)
	}
	return i
}
