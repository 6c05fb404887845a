package partition

import (
	"errors"
	"io/fs"
	"math/bits"
	"slices"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// subject is a replica that the reconciler has to decide on, with all that it has found of it.
type subject struct {
	name model.TopicPartition // zero if only a soft-deleted log is left
	id   partitionID
	// to is nil unless the replica is assigned to this node.
	to *placement
	// at has the directory with its name, and partition has the log open. Each may be nil.
	at        *directory
	partition *Partition
	kept      softDeletedLog
	// loss is the one that is known, or that the survey has found. The plan says whether it lasts.
	loss loss
	// inTheWay has the other topics' replicas that have to give up the name first.
	inTheWay []*subject

	// recovered is what had to be checked, if the log was opened after a crash.
	recovered *storage.Recovered

	facts lifecycle.Facts
	plan  lifecycle.Plan
	// err is the first failure. It ends the work on the replica.
	err error
}

// survey appends a subject for each replica that has or wants a partition's name. to is nil if the image assigns none.
func (r *reconciler) survey(all []*subject, name model.TopicPartition, to *placement) []*subject {
	first := len(all)
	subjectOf := func(topic model.TopicID) *subject {
		if i := slices.IndexFunc(all[first:], func(s *subject) bool { return s.id.topic == topic }); i >= 0 {
			return all[first+i]
		}
		all = append(all, &subject{name: name, id: partitionID{topic, name.Partition}})
		return all[len(all)-1]
	}
	e := r.table.entry(name)
	if e.topic != (model.TopicID{}) {
		subjectOf(e.topic).takeEntry(&e)
	}
	var wanted *subject
	if to != nil {
		wanted = subjectOf(to.topic)
		wanted.to, wanted.err = to, to.err
	}
	for _, d := range e.at {
		if e.partition != nil && (len(e.at) == 1 || d == e.partition.dir.Load()) {
			continue
		}
		topic, log, err := r.identify(d, name, to)
		if log == lifecycle.NoLog && wanted != nil {
			wanted.err = err
		}
		if s := subjectOf(topic); log > s.facts.Log {
			s.at, s.facts.Log = d, log
			if log == lifecycle.Mislabelled {
				s.loss.cause = err
			}
		}
	}
	for _, s := range all[first:] {
		if s == wanted {
			r.describeAssigned(s)
			continue
		}
		r.describeReleased(s)
		s.facts.NameWanted = wanted != nil && wanted.facts.Log < lifecycle.Closed
		if s.facts.NameWanted {
			wanted.inTheWay = append(wanted.inTheWay, s)
		}
	}
	return all
}

// takeEntry takes what this process knows of the replica that the last image has assigned.
func (s *subject) takeEntry(e *entry) {
	s.facts.WasAssigned, s.loss = true, e.loss
	if e.partition == nil {
		return
	}
	s.partition, s.at, s.facts.Log = e.partition, e.partition.dir.Load(), lifecycle.Open
	if e.offline != nil {
		s.facts.Log = lifecycle.Failed
	}
	if s.loss.kind != lifecycle.OfLeader {
		s.loss.epoch = e.partition.State().LeaderEpoch
	}
}

// identify returns the topic that a directory belongs to, and the state of its log. One without a readable label counts as the
// assigned topic's, if there is one. The error says why the label is unreadable; with NoLog, that is no damage.
func (r *reconciler) identify(d *directory, name model.TopicPartition, to *placement) (model.TopicID, lifecycle.Log, error) {
	topic, err := storage.ReadTopicID(r.options.FS, d.dir(name))
	switch {
	case err == nil && to != nil && r.isDamagedCopyOf(topic, to) && d.Disk.HasSegments(name):
		return to.topic, lifecycle.Mislabelled, nil
	case err == nil:
		return topic, lifecycle.Closed, nil
	case !isDamage(err) && !errors.Is(err, fs.ErrNotExist):
		return model.TopicID{}, lifecycle.NoLog, err
	}
	switch hasSegments := d.Disk.HasSegments(name); {
	case to == nil && hasSegments:
		return model.TopicID{}, lifecycle.Closed, err
	case to == nil:
		return model.TopicID{}, lifecycle.Blank, err
	case !hasSegments:
		return to.topic, lifecycle.Blank, err
	case isDamage(err):
		return to.topic, lifecycle.Mislabelled, err
	}
	return to.topic, lifecycle.Unlabelled, err
}

// isDamagedCopyOf reports whether a label is that of an assigned replica with some bits flipped: this node has had the replica, and
// knows nothing of the label's topic. Random ids differ in about 61 bits, and in 16 or fewer once in 10^17 times.
func (r *reconciler) isDamagedCopyOf(label model.TopicID, to *placement) bool {
	const differentBitsMax = 16
	different := 0
	for i := range label {
		different += bits.OnesCount8(label[i] ^ to.topic[i])
	}
	return 0 < different && different <= differentBitsMax && r.normalEpochs.has(to.id()) &&
		!r.normalEpochs.has(partitionID{label, to.name.Partition}) && !r.image.Load().Holds(label)
}

// describeAssigned completes the facts of a replica that this node should have.
func (r *reconciler) describeAssigned(s *subject) {
	f, to, normal := &s.facts, s.to, r.normalEpochs.of(s.id)
	f.Claim, f.Trusted, f.Led = lifecycle.Assigned, to.next.Trusts(r.node), to.next.Leader != model.NoNode
	f.Undeleted, f.Unused = to.undeleted > 0, to.undeleted > 0 && normal < to.undeleted
	f.HasEpoch, f.DiskLost = normal != model.NoLeaderEpoch, r.options.DiskLost
	f.Loss = s.loss.kind
	if f.Loss == lifecycle.NoLoss {
		s.loss.epoch = model.NoLeaderEpoch
	}
	f.LossEpochOver = to.next.LeaderEpoch > s.loss.epoch
	switch s.kept = r.Dirs.softDeleted.of(s.id); {
	case s.kept.at == nil:
	case s.kept.at.Disk.Intact(s.kept.SoftDeletedLog):
		f.Kept = lifecycle.KeptWhole
	default:
		f.Kept = lifecycle.KeptBroken
	}
	r.describeFeatures(s)
}

// describeReleased completes the facts of a replica that has a name which the image does not assign to it here.
func (r *reconciler) describeReleased(s *subject) {
	image := r.image.Load()
	named := func(t *meta.Topic) bool { return t.Name == s.name.Topic && int(s.name.Partition) < len(t.Partitions) }
	switch live, deleted := image.Topics.ByID(s.id.topic), image.SoftDeleted.ByID(s.id.topic); {
	case live != nil && named(live):
		s.facts.Claim = lifecycle.Elsewhere
	case deleted != nil && named(&deleted.Topic):
		s.facts.Claim = lifecycle.SoftDeleted
	case live != nil, deleted != nil:
		return // somebody has copied or renamed the directory, and the normal epoch is the original's
	}
	s.facts.HasEpoch = r.normalEpochs.has(s.id)
}

// surveySoftDeleted appends a subject for each soft-deleted log that can no longer be undeleted on this node.
func (r *reconciler) surveySoftDeleted(all []*subject, image *meta.Image) []*subject {
	for _, k := range r.Dirs.softDeleted.except(func(id model.TopicID) bool { return image.SoftDeleted.ByID(id) != nil }) {
		s := &subject{id: partitionID{k.Topic, k.Partition}, kept: k}
		if t := image.Topics.ByID(k.Topic); t != nil && int(k.Partition) < len(t.Partitions) {
			if slices.Contains(t.Partitions[k.Partition].Replicas, r.node) {
				continue
			}
			s.facts.Claim = lifecycle.Elsewhere
		}
		s.facts.Kept, s.facts.HasEpoch = lifecycle.KeptWhole, r.normalEpochs.has(s.id)
		all = append(all, s)
	}
	return all
}
