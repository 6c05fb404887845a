package model

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// MirrorSpec is a mirror's configuration, as given by the operator (ADR 36). The metadata stores it as JSON.
type MirrorSpec struct {
	// Source has the source's bootstrap servers.
	Source []string `json:"source"`
	// These patterns are regular expressions that must match a whole name. An empty Topics or Groups matches all names.
	Topics         []string `json:"topics,omitzero"`
	ExcludedTopics []string `json:"excluded_topics,omitzero"`
	Groups         []string `json:"groups,omitzero"`
	ExcludedGroups []string `json:"excluded_groups,omitzero"`
	// ReplicationFactor applies to the topics that the mirror creates. 0 means the source's factor, capped at the
	// number of nodes.
	ReplicationFactor int16 `json:"replication_factor,omitzero"`
	// Settings are topic settings that override the source's.
	Settings map[string]string `json:"settings,omitzero"`
	NoACLs   bool              `json:"no_acls,omitzero"`
	NoQuotas bool              `json:"no_quotas,omitzero"`
	// Rights limits the ACLs and quotas that are copied. In a request, the zero value means RightsDefault.
	Rights MirrorRights `json:"rights,omitzero"`
	// SchemaRegistry is the URL of the source's schema registry. Alternatively, SchemaTopic is the source's topic in
	// which that registry stores its schemas. If both are empty, the built-in registry of a chronik source is copied.
	// NoSchemas turns off the copying of schemas.
	SchemaRegistry string `json:"schema_registry,omitzero"`
	SchemaTopic    string `json:"schema_topic,omitzero"`
	NoSchemas      bool   `json:"no_schemas,omitzero"`
	// SkipGaps lets a partition continue, instead of halting, if the source has deleted records before they were
	// copied.
	SkipGaps bool `json:"skip_gaps,omitzero"`
	// Rate limits the whole cluster's fetching, in bytes per second; 0 is unlimited.
	Rate int64 `json:"rate,omitzero"`
	// IntervalMs is how often group offsets are copied and a checkpoint is taken; 0 is a second.
	IntervalMs int64 `json:"interval_ms,omitzero"`
	Paused     bool  `json:"paused,omitzero"`
}

// MirrorPhase says who writes to a topic that is or was mirrored.
type MirrorPhase int8

// The phases. A topic that was never mirrored has none.
const (
	// MirrorFollowing: the leaders copy the source, and clients cannot write.
	MirrorFollowing MirrorPhase = iota + 1
	// MirrorHeld: nothing is copied, and clients cannot write. This keeps the logs still during a promotion, a failover
	// or a reversal.
	MirrorHeld
	// MirrorPromoted: copying has ended, and clients can write.
	MirrorPromoted
	// MirrorClosed: the promoted topic is copied back to Kafka. Clients cannot write, but their transactions still end.
	MirrorClosed
)

func (p MirrorPhase) String() string {
	switch p {
	case MirrorFollowing:
		return "following"
	case MirrorHeld:
		return "held"
	case MirrorPromoted:
		return "promoted"
	case MirrorClosed:
		return "closed"
	}
	return "none"
}

// MirroredLog is the metadata that relates a partition's log to the source's log. It is immutable.
type MirroredLog struct {
	// Epochs has the source's leader epochs of the copied records, each with its first offset. The batches themselves
	// carry this cluster's epochs. Epochs and offsets both increase strictly. For example, with {3, 0} and {5, 40}, the
	// offsets 0 to 39 were written in the source's epoch 3, and all later ones in epoch 5.
	Epochs []EpochStart
	// Floor is the value to which the local leader epoch was last raised, to stay above the source's. A client that
	// sends a lower epoch may have learned it from the source.
	Floor LeaderEpoch
	// Cut is the log's most recent truncation.
	Cut LogCut
	// End is set at the promotion: the records below it are the source's, and those from it on were written here.
	End Offset
	// Erased is the highest offset that a user has given to DeleteRecords while the topic was writable here, or that the source of
	// a reversed topic reports. Unlike the log start, it does not move by retention.
	Erased Offset
	// Halt says why copying has stopped until an operator intervenes, and what to do. It is "" unless the partition is
	// halted.
	Halt string
	// SkipGap allows the partition, once, to skip records that the source has deleted before they were copied.
	SkipGap bool
	// Notice describes the truncations and skipped gaps for the operator, the newest first; see also Unchecked.
	Notice string
}

// LogCut records the truncation of a mirrored log: the records from Offset on are invalid if their local leader epoch
// is below Epoch. Whichever replica leads removes them, so the truncation survives a crash. The zero value invalidates
// nothing.
//
// Example: with Offset 90 and Epoch 1001, a record at offset 95 from epoch 1000 is removed. A record that is appended
// at 95 afterwards has at least epoch 1001, and stays.
type LogCut struct {
	Offset Offset
	Epoch  LeaderEpoch
}

// Equal reports whether all fields of two logs are equal.
func (l *MirroredLog) Equal(m *MirroredLog) bool {
	if l == m {
		return true
	}
	return l.Floor == m.Floor && l.Cut == m.Cut && l.End == m.End && l.Halt == m.Halt && l.SkipGap == m.SkipGap &&
		l.Notice == m.Notice && l.Erased == m.Erased && slices.Equal(l.Epochs, m.Epochs)
}

// SourceEpochAt returns the source's leader epoch of the record at an offset, or NoLeaderEpoch.
func (l *MirroredLog) SourceEpochAt(offset Offset) LeaderEpoch {
	for _, e := range slices.Backward(l.Epochs) {
		if e.Start <= offset {
			return e.Epoch
		}
	}
	return NoLeaderEpoch
}

// MirrorCheckpoint is a consistent cut of the source's partitions, with the matching group offsets, whose records have
// all been copied. A failover restores this state. It is immutable.
type MirrorCheckpoint struct {
	// Time is when the source had this state.
	Time   Timestamp
	Topics MirrorCheckpointTopics
	// Detail has the transactions and the group offsets, in the encoding of package failover.
	Detail []byte
}

// MirrorCheckpointTopics has the topics of a checkpoint. It is encoded as a JSON list, because a TopicID cannot be an object
// key.
type MirrorCheckpointTopics map[TopicID]MirrorCheckpointTopic

type mirrorCheckpointEntry struct {
	ID TopicID
	MirrorCheckpointTopic
}

// IDs returns the topics' ids, sorted.
func (c MirrorCheckpointTopics) IDs() []TopicID {
	return slices.SortedFunc(maps.Keys(c), func(x, y TopicID) int { return bytes.Compare(x[:], y[:]) })
}

// MarshalJSON implements json.Marshaler.
func (c MirrorCheckpointTopics) MarshalJSON() ([]byte, error) {
	if c == nil {
		return []byte("null"), nil
	}
	entries := make([]mirrorCheckpointEntry, 0, len(c))
	for _, id := range c.IDs() {
		entries = append(entries, mirrorCheckpointEntry{id, c[id]})
	}
	return json.Marshal(entries)
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *MirrorCheckpointTopics) UnmarshalJSON(b []byte) error {
	var entries []mirrorCheckpointEntry
	if err := json.Unmarshal(b, &entries); err != nil || entries == nil {
		return err
	}
	*c = make(MirrorCheckpointTopics, len(entries))
	for _, e := range entries {
		(*c)[e.ID] = e.MirrorCheckpointTopic
	}
	return nil
}

// MirrorCheckpointTopic has the source's log start and the checkpoint's end for each partition. Both lists have the same length,
// and NoOffset for a partition that the checkpoint leaves out.
type MirrorCheckpointTopic struct{ Starts, Ends []Offset }

// Bounds returns a partition's start and end offsets in the checkpoint. ok is false if c is nil or does not cover the
// partition.
func (c *MirrorCheckpoint) Bounds(topic TopicID, p Partition) (start, end Offset, ok bool) {
	if c == nil {
		return NoOffset, NoOffset, false
	}
	t := c.Topics[topic]
	if p < 0 || int(p) >= len(t.Ends) || t.Ends[p] == NoOffset {
		return NoOffset, NoOffset, false
	}
	return t.Starts[p], t.Ends[p], true
}
