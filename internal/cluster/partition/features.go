package partition

import (
	"math"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file is where the general code meets the optional features. They have their own files:
//
//	mirror_*.go   the topic is, or was, a copy of another cluster's (ADR 36)
//	tier_*.go     older records are in an object store, and may have left the disk (ADR 34)
//	restore_*.go  logs are built or refilled from the store's restore points (ADR 35)
//	adoption.go   Kafka's directories become ours (ADR 38)
//
// They take part in two ways. Before the general code changes a log it asks the partition's rules, and before a partition takes a
// new role it runs logSteps. Package archtest lists the few other files that may name a feature.

// rules answers the questions on which the features have a say. The implementations are ordinary, tiered and mirrored. Each State
// has its rules, so an answer belongs to the same metadata as the role. The methods may be called concurrently.
type rules interface {
	// admit returns an error if a write is not allowed, and otherwise which producer ids need care. It is on the produce path, and
	// allocates only to refuse.
	admit(image *meta.Image, w write) (producerIDs, error)
	// limits returns what must not be removed from a log whose log start offset is start.
	limits(image *meta.Image, start model.Offset) limits
	// expiredBelow returns the offset, at most end, below which the records exceed retention.ms or retention.bytes.
	expiredBelow(log *storage.Log, now model.Timestamp, end model.Offset) (model.Offset, error)
	// delaysStartOverLocked reports whether a follower has to keep its log for now, although its leader's log begins at start.
	delaysStartOverLocked(start model.Offset, now time.Time) bool
	// label writes the feature's own files to a directory that has the log, or is to get a copy of it.
	label(o *Options, dir string)
}

// producerIDs has the producer ids that may stand for two producers; see the fields of storage.Append.
type producerIDs struct {
	shared         producers.SharedIDs
	ambiguousBelow model.ProducerID
}

// limits says what retention and compaction have to leave alone.
type limits struct {
	// keptFrom is the offset from which on no record may be deleted or compacted, because the log may yet be truncated to it; or openEnd.
	keptFrom model.Offset
	// noRetention is set if retention.ms and retention.bytes do not apply.
	noRetention bool
	// noCompaction is why the log must not be compacted, or nil.
	noCompaction error
	// keepSegments is set while the files below the log's start have to stay on the disk.
	keepSegments bool
}

// openEnd is an offset beyond the end of every log.
const openEnd = model.Offset(math.MaxInt64)

// ordinary has the rules of a topic that uses no feature: anybody may write, and the topic's settings alone decide what is removed.
type ordinary struct{}

// admit admits all. In a cluster that has had a mirror, a producer from its source may come to any topic with its old id.
func (ordinary) admit(image *meta.Image, _ write) (producerIDs, error) {
	return producerIDs{ambiguousBelow: image.Mirrors.Producers().AmbiguousBelow()}, nil
}

func (ordinary) limits(*meta.Image, model.Offset) limits { return limits{keptFrom: openEnd} }

func (ordinary) expiredBelow(log *storage.Log, now model.Timestamp, end model.Offset) (model.Offset, error) {
	return log.RetentionStart(now, end)
}

func (ordinary) delaysStartOverLocked(model.Offset, time.Time) bool { return false }
func (ordinary) label(*Options, string)                             {}

// rulesFor returns the rules that go with a state. On a node with an object store every partition has the tiered ones, since a
// follower may hear from its leader that records have left the disks before its own metadata shows any copy.
func (p *Partition) rulesFor(state *Features) rules {
	var r rules = ordinary{}
	if p.set.options.Bucket != nil || state.Remote.Exists() {
		r = tiered{eviction: &p.Eviction}
	}
	if state.Mirror != nil {
		r = mirrored{rules: r, name: p.name, topic: p.topic, copyIndex: p.copyIndex, state: state.Mirror, end: state.Mirrored.End}
	}
	return r
}

// logSteps is the plan that gets a log ready for a new role. applyRole runs the steps in order, with role held exclusively. Each
// does nothing unless its case has come, and decides from the log and the metadata, so a crash between two steps does no harm.
var logSteps = [...]func(*Partition, *transition) error{
	// Mirroring: a log that is new, or newly mirrored, records which copy of its topic it belongs to.
	labelMirroredLog,
	// Restore points: an elected replica that lacks records of the object store does not lead yet. This precedes the steps that
	// change the log: they would start a leader's log over after those records.
	holdForRefill,
	// Mirroring: records that the metadata has declared invalid are truncated.
	applyTruncation,
	// Tiering: a replica that hears late of a new local start notes that, before the next step lets its segments go.
	noteMissedEviction,
	// Any topic: the log begins where the metadata says.
	followStart,
	// Any topic: an only replica that may have lost records skips their offsets. This is last, since it goes by the log's end.
	skipLostOffsets,
}

// Features is the part of a State that belongs to the optional features. An ordinary topic's is that of noFeatures.
type Features struct {
	// Remote is the part of the log that is in the object store. It is never nil.
	Remote *model.RemoteLog
	// Mirror is nil unless the topic is or was mirrored. Mirrored relates the log to its source's, and is never nil.
	Mirror   *meta.TopicMirror
	Mirrored *model.MirroredLog
	// Refilling is set while this node is elected, but has a Refill to finish. The state has no leader meanwhile.
	Refilling bool
	// RefilledIn is the last epoch, as far as known, whose leader began with a Refill; or 0. Transactions from before may
	// have lost records or their markers.
	RefilledIn model.LeaderEpoch
}

func noFeatures() Features {
	return Features{Remote: new(model.RemoteLog), Mirrored: new(model.MirroredLog)}
}

// featureParts is what the features keep for each open partition.
type featureParts struct {
	Eviction Eviction
	refiller refiller
	// copyIndex is the topic's when the log was opened; see mirror_copy_index.go.
	copyIndex uint64
}

// loadFeatures sets the featureParts up, before the log in dir is opened.
func (p *Partition) loadFeatures(dir string, to *placement) error {
	p.Eviction.p, p.refiller.p, p.copyIndex = p, p, to.copyIndex
	if p.set.options.StoredTails == nil {
		return nil
	}
	holes, err := storage.ReadHoles(p.set.options.FS, dir)
	p.refiller.holes.Store(holes)
	return err
}

// featurePlacement is the features' part of a placement.
type featurePlacement struct {
	Features
	// copyIndex is the topic's; see mirror_copy_index.go.
	copyIndex uint64
	// tiered is set if restore points may have its records. Only addStoredTails sets tail, or else tailUnknown.
	tiered      bool
	tailUnknown bool
	tail        replica.StoredTail
}

// addFeatures adds what a topic's metadata says about the features.
func (to *placement) addFeatures(topic *meta.Topic) {
	to.Features = Features{Remote: topic.RemoteOf(to.name.Partition), Mirror: topic.Mirror, Mirrored: topic.MirroredOf(to.name.Partition)}
	to.tiered = to.values.Remote.Enable || topic.Internal || to.Remote.Exists()
	to.view.Cut = to.Mirrored.Cut
	to.view.Decisions.Start = max(to.start, to.Remote.LocalStart)
}

// lookUpFeatures adds to placements what is too costly to look up for each. Those of one topic are adjacent.
func (r *reconciler) lookUpFeatures(image *meta.Image, placements []placement) {
	var copyIndex uint64
	for i := range placements {
		to := &placements[i]
		if i == 0 || to.topic != placements[i-1].topic {
			copyIndex = image.CopyIndexOf(image.Topics.ByID(to.topic))
		}
		to.copyIndex = copyIndex
	}
	if !r.started {
		r.Refills.addStoredTails(image, placements)
	}
}

// describeFeatures adds the features' facts to those of an assigned replica.
func (r *reconciler) describeFeatures(s *subject) {
	s.facts.OnlyWithRemote = s.to.next.ReplicaCount() == 1 && s.to.Remote.Exists()
	if s.err == nil {
		s.facts.Earlier, s.err = r.isEarlier(s)
	}
	if s.kept.at != nil && r.isKeptEarlier(s) {
		s.facts.Kept = lifecycle.KeptEarlier
	}
}
