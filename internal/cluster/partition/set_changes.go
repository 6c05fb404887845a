package partition

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// changedWithBrokers returns delta.Changed, plus this node's partitions that have a replica on a changed broker, since a replica's
// view says which members are up. Partitions that are not open get another try.
func (s *Set) changedWithBrokers(delta meta.Delta, image *meta.Image) []meta.TopicChange {
	created := make(map[model.TopicID]bool, len(delta.Created))
	for _, topic := range delta.Created {
		created[topic.ID] = true
	}
	changed := make(map[model.TopicID][]model.Partition, len(delta.Changed))
	for _, change := range delta.Changed {
		changed[change.Topic.ID] = change.Partitions
	}
	hasChanged := func(node model.NodeID) bool { return slices.Contains(delta.Brokers, node) }
	var all []meta.TopicChange
	for topic := range image.Topics.All() {
		if created[topic.ID] {
			continue
		}
		numbers := slices.Clone(changed[topic.ID])
		for i := range topic.Partitions {
			number, replicas := model.Partition(i), topic.Partitions[i].Replicas
			if slices.Contains(replicas, s.node) && (slices.ContainsFunc(replicas, hasChanged) || s.Find(topic.ID, number) == nil) {
				numbers = append(numbers, number)
			}
		}
		if len(numbers) > 0 {
			slices.Sort(numbers)
			all = append(all, meta.TopicChange{Topic: topic, Partitions: slices.Compact(numbers)})
		}
	}
	return all
}

// applyPlacements applies placements in parallel, since some wait for the disk. Most take less time than a new goroutine needs to
// grow its stack, so each goroutine takes many.
func (s *Set) applyPlacements(placements []placement) {
	var taken atomic.Int64
	var group sync.WaitGroup
	for range min(openParallelism, len(placements)) {
		group.Go(func() {
			for i := taken.Add(1); i <= int64(len(placements)); i = taken.Add(1) {
				s.applyPlacement(&placements[i-1])
			}
		})
	}
	group.Wait()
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
