package mirrorjob

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Status requests the state of one mirror, or of all mirrors if Request.Mirror is empty.
type Status struct {
	// Brief returns only what the metadata has, without contacting leaders or the source. Their offsets are NoOffset.
	Brief bool `json:"brief,omitempty"`
	// Fresh lists the source's current end offsets, instead of using those from the last Fetch responses.
	Fresh bool `json:"fresh,omitempty"`
	// Committed is only a sign of an old command line; see Request.Outdated.
	Committed bool `json:"committed,omitempty"`
}

// StatusResult has mirrors in the order of their names.
type StatusResult struct {
	Mirrors []MirrorStatus `json:"mirrors"`
}

// MirrorStatus is the state of a mirror.
type MirrorStatus struct {
	Name     string           `json:"name"`
	Spec     model.MirrorSpec `json:"spec"`
	SourceID string           `json:"source_cluster_id"`
	Created  time.Time        `json:"created"`
	// Topics is sorted by name.
	Topics []TopicStatus `json:"topics"`
	// Synced is when topics and groups were last compared with the source's; zero if this controller has not done so yet.
	Synced time.Time `json:"synced,omitzero"`
	// Checkpoint is the time of the source's consistent cut to which a failover would truncate; zero if there is none.
	Checkpoint           time.Time `json:"checkpoint,omitzero"`
	CheckpointAgeSeconds float64   `json:"checkpoint_age_seconds,omitempty"`
	// Groups counts the groups whose offsets are copied. Moves says which are no longer copied in some or all topics,
	// because they have moved to this cluster. MovedGroups has the ids of those groups.
	Groups        int          `json:"groups"`
	MovedGroups   []string     `json:"moved_groups,omitempty"`
	Moves         []MovedGroup `json:"moves,omitempty"`
	LeftOutGroups []loss.Entry `json:"left_out_groups,omitempty"`
	// Schemas is set while this cluster's registry follows the source's.
	Schemas *SchemaStatus `json:"schemas,omitempty"`
	// LeftOut lists the items other than groups that are not copied.
	LeftOut []loss.Entry `json:"left_out,omitempty"`
	// SetAside has the soft-deleted copies of topics that the source has recreated, each with how to get it back.
	SetAside []loss.Entry `json:"set_aside,omitempty"`
	// Errors has the current errors that do not belong to a single partition.
	Errors []string `json:"errors,omitempty"`
	// Fences has what the mirror may have changed at its source, sorted by topic.
	Fences []Fence `json:"fences,omitempty"`
	// Unchecked counts the topics that are writable here, and for which it is not known whether the source takes writes.
	Unchecked int `json:"unchecked_topics,omitempty"`
	// Pending and Outdated answer Status.Fresh. Pending has the source's topics that are still to be created here, or to
	// get partitions. Outdated is set if the source has not listed its topics.
	Pending  []string `json:"pending_topics,omitempty"`
	Outdated bool     `json:"outdated,omitempty"`
	// Warnings has the conditions that last until the operator decides, each with what to do.
	Warnings []Condition `json:"warnings,omitempty"`
}

// FencedTopics returns the topics of Fences.
func (m *MirrorStatus) FencedTopics() []string { return TopicsOf(m.Fences) }

// LeftOutTopics returns the topics that the mirror selects, and does not copy, apart from those that were promoted and then
// deleted here. It returns none once the mirror has only topics that no longer follow, since it has then stopped looking for topics.
func (m *MirrorStatus) LeftOutTopics() []loss.Entry {
	follows := func(t TopicStatus) bool { return t.Phase == model.MirrorFollowing.String() }
	if len(m.Topics) > 0 && !slices.ContainsFunc(m.Topics, follows) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.LeftOut), func(l loss.Entry) bool { return l.Kind != "topic" || l.Expected })
}

// DeletedTopics returns the topics that the source has deleted, and whose copies are kept.
func (m *MirrorStatus) DeletedTopics() (names []string) {
	for _, t := range m.Topics {
		if Summarize(t).Deleted > 0 {
			names = append(names, t.Name)
		}
	}
	return names
}

// Condition is a state of a mirror that needs the operator's attention, although nothing fails.
type Condition struct {
	// Kind is a noun, such as fence, group, acl or drill.
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// SchemaStatus is the state of a registry that follows a source's.
type SchemaStatus struct {
	// Versions counts the source's schema versions that are copied. Synced is when the last successful sync began.
	Versions int       `json:"versions"`
	Synced   time.Time `json:"synced"`
}

// TopicStatus is the state of a topic that is or was mirrored.
type TopicStatus struct {
	Name string `json:"name"`
	// State is the topic's meta.MirrorState, such as "failing over".
	State string `json:"state"`
	// Phase is the name of the topic's model.MirrorPhase, such as "following".
	Phase string `json:"phase"`
	// Owner is the side that takes the topic's writes.
	Owner      Owner             `json:"owner"`
	Since      time.Time         `json:"since,omitzero"`
	Partitions []PartitionStatus `json:"partitions"`
	// WayBack is set if a reversal to Kafka has begun since the promotion.
	WayBack *WayBack `json:"way_back,omitempty"`
	// WrittenInNewPartitions counts the offsets of a promoted topic's partitions that only the source has.
	WrittenInNewPartitions int64 `json:"written_in_new_partitions,omitempty"`
}

// Owner says which side takes a topic's writes.
type Owner string

// The owners.
const (
	// OwnerSource: the topic follows the source, is in a drill, has been returned, or was reversed and then promoted there.
	OwnerSource Owner = "source"
	// OwnerNobody: the topic is held or closed, because a command that changes its owner has not ended.
	OwnerNobody Owner = "nobody"
	// OwnerHere: the topic is promoted.
	OwnerHere Owner = "here"
)

// PartitionStatus is the state of a partition. An offset that is not known is NoOffset.
type PartitionStatus struct {
	Partition     model.Partition `json:"partition"`
	Start         model.Offset    `json:"start"`
	HighWatermark model.Offset    `json:"high_watermark"`
	SourceEnd     model.Offset    `json:"source_end"`
	// LagRecords is -1 if it is not known.
	LagRecords int64   `json:"lag_records"`
	LagSeconds float64 `json:"lag_seconds"`
	// Halt is why copying has stopped until an operator acts. Notice reports records that were truncated or skipped.
	// Error is a failure that is being retried.
	Halt   string `json:"halt,omitempty"`
	Notice string `json:"notice,omitempty"`
	Error  string `json:"error,omitempty"`
	// Cause is that of Halt.
	Cause model.HaltCause `json:"halt_cause,omitempty"`
	// End is where the source's records end in a promoted partition, and Epochs has their leader epochs at the source.
	End    model.Offset       `json:"end"`
	Epochs []model.EpochStart `json:"source_epochs,omitempty"`
	// WrittenAtSource counts the offsets that the source has written since the promotion. They are not copied.
	WrittenAtSource int64 `json:"written_at_source,omitempty"`
	// TailAtSource counts those of them that the source had when it was first reached after a failover.
	TailAtSource int64 `json:"tail_at_source,omitempty"`
}

// Summary has totals over a set of partitions. The console sends those that have a JSON name.
type Summary struct {
	Partitions int `json:"partitions"`
	// Following counts the partitions of following topics. Of those, Unknown counts the partitions with unknown lag,
	// Halted the halted ones, and Failing the ones that have an error but are not halted.
	Following int `json:"following"`
	Unknown   int `json:"-"`
	Halted    int `json:"halted"`
	Failing   int `json:"failing"`
	// Deleted counts the partitions of kept copies of topics that the source has deleted. Following does not.
	Deleted         int   `json:"deleted"`
	WrittenAtSource int64 `json:"written_at_source"`
	LagRecords      int64 `json:"-"`
	// LagSeconds is the highest lag of any partition.
	LagSeconds float64 `json:"-"`
}

// Summarize adds up the partitions of topics.
func Summarize(topics ...TopicStatus) (s Summary) {
	for _, t := range topics {
		s.WrittenAtSource += t.WrittenInNewPartitions
		for _, p := range t.Partitions {
			s.Partitions++
			s.WrittenAtSource += p.WrittenAtSource
			if t.Phase != model.MirrorFollowing.String() {
				continue
			}
			if p.Cause == model.HaltDeleted {
				s.Deleted++
				continue
			}
			s.Following++
			s.LagRecords += max(p.LagRecords, 0)
			s.LagSeconds = max(s.LagSeconds, p.LagSeconds)
			if p.LagRecords < 0 {
				s.Unknown++
			}
			if p.Halt != "" {
				s.Halted++
			} else if p.Error != "" {
				s.Failing++
			}
		}
	}
	return s
}

// MovedGroup says in which topics a group's offsets have moved to this cluster, and are no longer copied.
type MovedGroup struct {
	Group string `json:"group"`
	// Topics is sorted. It is empty if the group has moved in AllTopics, apart from those in Except.
	Topics    []string `json:"topics,omitempty"`
	AllTopics bool     `json:"all_topics,omitempty"`
	Except    []string `json:"except,omitempty"`
}

// LocalCommits says where a group's clients have committed in one topic of a mirror. The group's other offsets are
// copies of the source's.
type LocalCommits struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	// Partitions is sorted. For a share group, it has the partitions from which members have fetched.
	Partitions []model.Partition `json:"partitions"`
	Share      bool              `json:"share,omitempty"`
	// Pending is set while an open transaction has offsets in the topic. Partitions does not include those.
	Pending bool `json:"pending,omitempty"`
}
