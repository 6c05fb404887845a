package partition

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// withinLimit takes new partitions beyond Options.LogsMax offline, and leaves them out of the result. A process that
// ran out of file descriptors could neither accept a connection nor roll a segment.
func (s *Set) withinLimit(placements []placement) []placement {
	if s.options.LogsMax == 0 {
		return placements
	}
	s.mu.RLock()
	logs := len(s.open)
	s.mu.RUnlock()
	return slices.DeleteFunc(placements, func(to placement) bool {
		if s.Get(to.name) != nil {
			return false
		}
		if logs < s.options.LogsMax {
			logs++
			return false
		}
		s.setOffline(to.name, fmt.Errorf("%w: %d are open, each with a file; "+
			"raise the limit of open files for this process (ulimit -n, or LimitNOFILE= of its systemd unit), and restart it",
			ErrTooManyLogs, logs))
		return true
	})
}

// makeDirs makes the directories of new partitions together: one by one, a topic of 10,000
// partitions would take three syncs for each. openLog makes those that fail here, and gets the
// error.
func (s *Set) makeDirs(placements []placement) {
	var fresh []*placement
	for i := range placements {
		to := &placements[i]
		s.mu.Lock()
		if s.open[to.name] == nil && len(s.locations[to.name]) == 0 {
			fresh = append(fresh, to)
		}
		s.mu.Unlock()
	}
	if len(fresh) < 2 {
		return
	}
	in := make(map[*directory][]*placement)
	for _, to := range fresh {
		if d, err := s.reserve(to); err == nil && s.forget(to, d) == nil {
			in[d] = append(in[d], to)
		}
	}
	for d, fresh := range in {
		dirs := make([]storage.NewDir, len(fresh))
		for i, to := range fresh {
			dirs[i] = storage.NewDir{Name: to.name.String(), Topic: to.topic}
		}
		if d.Disk.MakeDirs(dirs) != nil {
			continue // openLog finds the one that fails
		}
		for _, to := range fresh {
			to.made = d
		}
	}
}

// removedPartitions returns the partitions that a delta deletes, or reassigns to other nodes.
func (s *Set) removedPartitions(delta meta.Delta) []model.TopicPartition {
	var all []model.TopicPartition
	for _, topic := range delta.Deleted {
		for _, number := range partitionNumbers(topic) {
			all = append(all, model.TopicPartition{Topic: topic.Name, Partition: number})
		}
	}
	for _, change := range delta.Changed {
		for _, number := range change.Partitions {
			if !slices.Contains(change.Topic.Partitions[number].Replicas, s.node) { // it was moved to other nodes
				all = append(all, model.TopicPartition{Topic: change.Topic.Name, Partition: number})
			}
		}
	}
	return all
}

// detach takes a partition out of service, and returns it if it was open. Its log stays open.
func (s *Set) detach(name model.TopicPartition) *Partition {
	s.mu.Lock()
	p := s.removeOpenLocked(name)
	delete(s.offline, name)
	s.mu.Unlock()
	if p == nil {
		return nil
	}
	p.detached.Store(true)
	p.fail(ErrClosed)
	s.options.Peers.Forget(p)
	if p.State().Leading {
		s.notifyRoleChange(RoleChange{Name: name, Epoch: p.State().LeaderEpoch})
	}
	s.stopMove(p)
	return p
}

// remove deletes partitions that are no longer on this node.
func (s *Set) remove(names []model.TopicPartition) {
	in := make(map[*directory][]*Partition)
	for _, name := range names {
		p := s.detach(name)
		if p == nil {
			continue
		}
		s.normalEpochs.drop(p.id())
		p.moving.Lock()
		defer p.moving.Unlock()
		in[p.dir.Load()] = append(in[p.dir.Load()], p)
	}
	for d, partitions := range in {
		logs := make([]*storage.Log, len(partitions))
		for i, p := range partitions {
			logs[i] = p.log()
		}
		if err := d.Disk.Delete(logs...); err != nil {
			s.logger.Warn("Deleting partitions' logs failed; the next start sets them aside", "dir", d.Name, "error", err)
			continue
		}
		for _, p := range partitions {
			s.removeLocation(p.name, d)
		}
	}
}
