package partition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// reconciler brings the disks in line with the metadata. It surveys the replicas that a delta concerns (survey.go), has package
// lifecycle decide on each, changes their directories (reconcile_dirs.go), and opens their logs (open.go). It decides nothing itself.
// Only Set.Apply uses it.
type reconciler struct {
	*Set
	started bool // the first image is applied
}

func (r *reconciler) apply(delta meta.Delta, image *meta.Image) {
	began := time.Now()
	if len(delta.Brokers) > 0 {
		delta.Changed = r.changedWithBrokers(delta, image)
	}
	placements := r.placements(delta, image)
	r.lookUpFeatures(image, placements)
	all := r.surveySoftDeleted(make([]*subject, 0, len(placements)), image)
	for name := range r.releasedNames(delta, image) {
		all = r.survey(all, name, nil)
	}
	for i := range placements {
		all = r.survey(all, placements[i].name, &placements[i])
	}
	// Opening a log may show that it lacks records, which needs another plan.
	r.carryOut(r.carryOut(all))
	if !r.started {
		r.normalEpochs.dropUnless(func(id partitionID) bool { return image.Holds(id.topic) }, r.Dirs.heldPartitions)
	}
	r.started = true
	r.logRecovery(all, time.Since(began))
	r.reconfigure(delta, image)
}

// placements returns this node's partitions in a delta, with their new roles.
func (r *reconciler) placements(delta meta.Delta, image *meta.Image) []placement {
	var all []placement
	for _, topic := range delta.Created {
		first := len(all)
		all = r.appendPlacements(all, image, topic, partitionNumbers(topic))
		for i := first; i < len(all); i++ {
			all[i].justCreated = r.started && topic.Undeleted == nil // at the start every topic is in Created
		}
	}
	for _, change := range delta.Changed {
		all = r.appendPlacements(all, image, change.Topic, change.Partitions)
	}
	return all
}

// releasedNames returns the partition names that a delta may have taken away from this node, and that the image does not assign to
// it. At the start those are all such names on the disks.
func (r *reconciler) releasedNames(delta meta.Delta, image *meta.Image) map[model.TopicPartition]bool {
	names := make(map[model.TopicPartition]bool)
	add := func(topic string, numbers ...model.Partition) {
		live := image.Topics.ByName(topic)
		for _, n := range numbers {
			if live == nil || int(n) >= len(live.Partitions) || !slices.Contains(live.Partitions[n].Replicas, r.node) {
				names[model.TopicPartition{Topic: topic, Partition: n}] = true
			}
		}
	}
	if !r.started {
		for _, name := range r.table.names() {
			add(name.Topic, name.Partition)
		}
		return names
	}
	for _, topic := range delta.Deleted {
		add(topic.Name, partitionNumbers(topic)...)
	}
	for _, topic := range delta.SoftDeleted {
		add(topic.Name, partitionNumbers(&topic.Topic)...)
	}
	for _, change := range delta.Changed {
		add(change.Topic.Name, change.Partitions...)
	}
	return names
}

// carryOut plans for the subjects and acts, one step for all of them at a time, so that they share syncs. It returns those whose
// logs turned out to lack records.
func (r *reconciler) carryOut(all []*subject) (again []*subject) {
	for _, s := range all {
		if s.err == nil {
			s.plan = lifecycle.Decide(s.facts)
		}
	}
	r.changeLogs(all)
	r.purge(all)
	for _, s := range all {
		if s.to == nil {
			r.release(s)
		}
	}
	assigned := slices.DeleteFunc(slices.Clone(all), func(s *subject) bool { return s.to == nil })
	for _, s := range assigned {
		r.assign(s)
	}
	r.undelete(assigned)
	r.create(assigned)
	inParallel(assigned, openParallelism, r.serve)
	for _, s := range assigned {
		if s.err == nil {
			continue
		}
		r.setOffline(s)
		if s.takeLossFromOpening() {
			again = append(again, s)
		}
	}
	return again
}

// release records in the table that a replica is not assigned here.
func (r *reconciler) release(s *subject) {
	if s.err != nil {
		r.logger.Warn("The log of a partition that this node no longer has is left; the next start tries again", "partition", s.name, "error", s.err)
	} else if s.plan.DropEpoch {
		r.normalEpochs.drop(s.id)
	}
	r.table.update(s.name, func(e *entry) {
		if e.topic == s.id.topic {
			*e = entry{at: e.at}
		}
		e.unclaimed = s.plan.Outcome == lifecycle.Unclaimed
	})
}

// errReplicaMissing keeps a replica whose log is gone offline, and so out of elections, which it could win with an empty
// log.
var errReplicaMissing = errors.New("the topic was undeleted, but this node's replica is gone; " +
	"it is copied again if the other replicas can elect a leader, and otherwise the topic has to be deleted")

// assign records in the table that a replica is assigned here, and what has become of its loss.
func (r *reconciler) assign(s *subject) {
	for _, other := range s.inTheWay {
		s.err = cmp.Or(s.err, other.err)
	}
	planned := s.err == nil
	if !s.facts.WasAssigned || s.facts.Loss != lifecycle.NoLoss {
		r.table.update(s.name, func(e *entry) {
			e.topic, e.unclaimed, e.loss.epoch = s.id.topic, false, s.loss.epoch
			if planned && s.plan.Loss != s.facts.Loss {
				e.loss = loss{}
			}
		})
	}
	if !planned || s.plan.Loss == lifecycle.NoLoss {
		return
	}
	if s.plan.Loss == lifecycle.Incomplete && s.facts.Loss != lifecycle.Incomplete {
		s.loss.cause = fmt.Errorf("the directory %s is missing, is a symbolic link, or has no log", s.name)
		if s.facts.UndeleteNeedsLog() {
			s.loss.cause = errReplicaMissing
		}
	}
	if s.plan.Loss != lifecycle.OfLeader {
		r.noteLoss(s.name, loss{kind: s.plan.Loss, topic: s.id.topic, cause: s.loss.cause, epoch: s.loss.epoch})
	}
	if s.plan.Report {
		r.table.setLossDue(s.name, true)
		signal(r.table.lossDue)
	}
	if s.plan.Outcome == lifecycle.Offline {
		r.table.update(s.name, func(e *entry) { e.offline = s.loss.cause })
	}
}

// setOffline records why a step has failed. A retry that fails too is not logged.
func (r *reconciler) setOffline(s *subject) {
	var known bool
	r.table.update(s.name, func(e *entry) { known, e.offline = e.offline != nil, s.err })
	if !known && s.lossFromOpening() == lifecycle.NoLoss {
		r.logger.Error("Partition is offline", "partition", s.name, "error", s.err)
	}
	signal(r.table.wentOffline)
}

// inParallel calls do for each item, up to limit at once, since some calls wait. Most take less time than a new goroutine needs to
// grow its stack, so each goroutine takes many.
func inParallel[T any](all []T, limit int, do func(T)) {
	var taken atomic.Int64
	var group sync.WaitGroup
	for range min(limit, len(all)) {
		group.Go(func() {
			for i := taken.Add(1); i <= int64(len(all)); i = taken.Add(1) {
				do(all[i-1])
			}
		})
	}
	group.Wait()
}

// reconfigure gives the logs their changed settings. Those of brokers are the defaults of every
// topic.
func (r *reconciler) reconfigure(delta meta.Delta, image *meta.Image) {
	topics := make(map[string]bool)
	everything := false
	for _, resource := range delta.Configs {
		switch resource.Type {
		case meta.TopicResource:
			topics[resource.Name] = true
		case meta.BrokerResource:
			everything = true
		default:
		}
	}
	if len(topics) == 0 && !everything {
		return
	}
	for p := range r.All() {
		topic := image.Topics.ByID(p.topic)
		if topic == nil || !everything && !topics[topic.Name] {
			continue
		}
		values, err := r.valuesOf(image, topic)
		if err != nil {
			r.logger.Error("Settings of a topic cannot be used; the old ones stay in force", "topic", topic.Name, "error", err)
			continue
		}
		to := placementOf(image, topic, p.name.Partition, &values)
		if err := p.applyRole(&to); err != nil {
			r.logger.Error("Settings of a topic cannot be used; the old ones stay in force", "topic", topic.Name, "error", err)
		}
	}
}
