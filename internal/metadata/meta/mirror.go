package meta

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Mirrors is a cluster's set of mirrors. It is nil if the cluster has never had a mirror; all methods accept nil.
type Mirrors struct {
	byName    map[string]*Mirror
	producers ProducerRange
}

// ProducerRange says which producer ids are this cluster's own, as opposed to those in mirrored records.
type ProducerRange struct {
	// First is the start of the range from which the cluster now allocates ids. It is chosen far above the sources'
	// ids.
	First model.ProducerID
	// Earlier is the exclusive upper bound of the ids that were allocated before the first mirror. A source may have
	// allocated the same ids.
	Earlier model.ProducerID
}

// ProducerJumpMin is the least distance by which a cluster raises its producer ids for a mirror.
const ProducerJumpMin = 1 << 40

// AmbiguousBelow returns the exclusive upper bound of the ids that two clients of this cluster may have, or 0 if it never had
// a mirror. All clusters begin with the same ids, and an idempotent producer that moves here keeps its id. It may come from
// any source, or from a source's source.
func (r ProducerRange) AmbiguousBelow() model.ProducerID { return min(r.First, ProducerJumpMin) }

// Mirror is the metadata of a mirror, which copies topics and groups from another cluster, its source.
type Mirror struct {
	Name string
	Spec model.MirrorSpec
	// SourceID is the source's cluster id, or "" if the source reports none.
	SourceID string
	// Login has the client properties for the source, as sealed by package mirror/source.
	Login   []byte
	Created model.Timestamp
	// RawNotes is a key-value store for what must outlast the active controller. Other packages read it through StateOf and
	// package mirror/note.
	RawNotes map[string]string
	// Checkpoint is the state that a failover would restore, or nil.
	Checkpoint *model.MirrorCheckpoint
}

// NoteChange sets one of a mirror's notes. An empty Value removes it.
type NoteChange struct{ RawKey, Value string }

// ByName returns the mirror with a name, or nil.
func (m *Mirrors) ByName(name string) *Mirror {
	if m == nil {
		return nil
	}
	return m.byName[name]
}

// Len is the number of mirrors.
func (m *Mirrors) Len() int {
	if m == nil {
		return 0
	}
	return len(m.byName)
}

// All returns the mirrors, sorted by name.
func (m *Mirrors) All() []*Mirror {
	if m == nil {
		return nil
	}
	return slices.SortedFunc(maps.Values(m.byName), func(a, b *Mirror) int { return strings.Compare(a.Name, b.Name) })
}

// Producers returns the range of the cluster's own producer ids; zero if it never had a mirror.
func (m *Mirrors) Producers() ProducerRange {
	if m == nil {
		return ProducerRange{}
	}
	return m.producers
}

// TopicMirror is the state of a topic that is or was mirrored. It stays after the promotion, since clients may still
// name the source's leader epochs.
type TopicMirror struct {
	// Name is the mirror's name, or "" after the mirror has been deleted.
	Name  string
	Phase model.MirrorPhase
	// SourceID is the topic's id at the source, or zero if the source has no topic ids.
	SourceID model.TopicID
	// Since is when the phase began.
	Since model.Timestamp
	// copyIndex is set by a CopyIndexRecord. Read it with Image.CopyIndexOf.
	copyIndex uint64
	// logs is indexed by partition. Entries may be nil or missing at the end, so read it with Topic.MirroredOf.
	logs []*model.MirroredLog
}

// noMirroredLog is shared, so that MirroredOf allocates nothing.
var noMirroredLog = &model.MirroredLog{}

// MirroredOf returns how a partition's log relates to its source's. It is never nil, and must not be changed.
func (t *Topic) MirroredOf(p model.Partition) *model.MirroredLog {
	if t.Mirror == nil || int(p) >= len(t.Mirror.logs) || t.Mirror.logs[p] == nil {
		return noMirroredLog
	}
	return t.Mirror.logs[p]
}

// ReadOnly reports whether only a mirror may write to the topic.
func (t *Topic) ReadOnly() bool { return t.Mirror != nil && t.Mirror.Phase != model.MirrorPromoted }

// MirroredBy reports whether the topic belongs to a mirror, in any phase.
func (t *Topic) MirroredBy(name string) bool { return t.Mirror != nil && t.Mirror.Name == name }

// OfMirror returns the topics that belong to a mirror, sorted by name.
func (t Topics) OfMirror(name string) []*Topic {
	var topics []*Topic
	for topic := range t.All() {
		if topic.MirroredBy(name) {
			topics = append(topics, topic)
		}
	}
	slices.SortFunc(topics, func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// sameMirroring reports whether a partition's mirror metadata is equal in two versions of a topic.
func sameMirroring(was, is *Topic, p model.Partition) bool {
	a, b := was.Mirror, is.Mirror
	if a == nil || b == nil || a == b {
		return a == b
	}
	return a.Name == b.Name && a.Phase == b.Phase && a.SourceID == b.SourceID && a.Since == b.Since &&
		a.copyIndex == b.copyIndex && was.MirroredOf(p).Equal(is.MirroredOf(p))
}

// yieldMirrors yields the records that recreate the image's mirrors. It returns false if yield has stopped the
// iteration.
func (i *Image) yieldMirrors(yield func(Record) bool) bool {
	more := i.Mirrors == nil || yield(&ProducerRangeRecord{i.Mirrors.producers})
	for _, m := range i.Mirrors.All() {
		more = more && yield(m.Record())
		for _, key := range slices.Sorted(maps.Keys(m.RawNotes)) {
			more = more && yield(&MirrorNoteRecord{Mirror: m.Name, Key: key, Value: m.RawNotes[key]})
		}
		if m.Checkpoint != nil {
			more = more && yield(&MirrorCheckpointRecord{Mirror: m.Name, Checkpoint: m.Checkpoint})
		}
	}
	return more
}

// yieldMirror yields the records that recreate the topic's mirror state. It returns false if yield has stopped the
// iteration.
func (t *Topic) yieldMirror(yield func(Record) bool) bool {
	if t.Mirror == nil {
		return true
	}
	more := yield(t.Mirror.Record(t.ID))
	if n := t.Mirror.copyIndex; n > 0 {
		more = more && yield(&CopyIndexRecord{Topic: t.ID, CopyIndex: n})
	}
	for n, log := range t.Mirror.logs {
		if log != nil {
			more = more && yield(&MirroredLogRecord{Topic: t.ID, Index: model.Partition(n), Log: *log})
		}
	}
	return more
}

// OwnHistoryKey and a topic's name is the key of note.OwnHistory, which partitions need too.
const OwnHistoryKey = "own-history/"

// OwnRetention reports whether a topic's copy has a retention of its own, by the mirror's overrides or by a reversal. Its log
// starts are then independent of the source's, and may be lower or higher.
func (m *Mirror) OwnRetention(topic string) bool {
	return m.Spec.OwnRetention() || m.RawNotes[OwnHistoryKey+topic] != ""
}

// FollowedStart returns how far a copy follows the source's log start.
func (m *Mirror) FollowedStart(topic string, log *model.MirroredLog, sourceStart model.Offset) model.Offset {
	if m.OwnRetention(topic) {
		return min(sourceStart, log.Erased)
	}
	return sourceStart
}

// A mirror gives a topic the id that it has at the source, so an id can come back after a purge. The copy index tells such
// copies apart: it is the metadata index at which the mirror created the topic.

// CopyIndexOf returns a topic's copy index, or 0 if that is unknown or no mirror has created the topic.
//
// Invariant: it never rises while the topic exists. That is why the notes of all mirrors count, whichever has the topic now.
func (i *Image) CopyIndexOf(t *Topic) (copyIndex uint64) {
	if t.Mirror != nil {
		copyIndex = t.Mirror.copyIndex
	}
	if i.Mirrors == nil {
		return copyIndex
	}
	for _, m := range i.Mirrors.byName {
		noted, _ := strconv.ParseUint(m.RawNotes[copyIndexKey+t.ID.String()], 10, 64)
		copyIndex = max(copyIndex, noted)
	}
	return copyIndex
}
