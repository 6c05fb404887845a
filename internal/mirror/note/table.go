package note

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The notes. Each comment says what the note has, who writes it, and when it goes, if that is before the mirror's
// deletion. docs/internals/mirror-states.md is generated from this table.
var (
	// Rights repeats the spec's choice of rights, which a node of release 0.4 drops. Create and update write it.
	Rights = Single[model.MirrorRights]{"rights", text[model.MirrorRights]()}
	// TokenURLChecked says that the login's token endpoint was allowed when it was stored, so that every node checks it
	// again. Create and update write it.
	TokenURLChecked = Single[bool]{"token-url", flag}

	// CopiedACL marks an ACL, by its digest, as the mirror's copy. The follower writes it before the ACL, and removes it
	// after, unless the ACL was revoked here after a promotion.
	CopiedACL = Keyed[string, bool]{"acl/", text[string](), flag}
	// SharedACL marks an ACL, by its digest, that the source had copied from here. A reversal writes it, and the follower
	// removes it after the ACL.
	SharedACL = Keyed[string, bool]{"shared-acl/", text[string](), flag}
	// CommonACL marks an ACL, by its digest, that this cluster had of its own while the source had it too. The follower writes it
	// then, unless the notes are a quarter full, and removes it after the ACL.
	CommonACL = Keyed[string, bool]{"common-acl/", text[string](), flag}
	// OwnACL marks any other ACL, by its digest, that this cluster has had since a promotion. The follower writes it, unless the notes
	// are a quarter full.
	OwnACL = Keyed[string, bool]{"own-acl/", text[string](), flag}
	// LingeringACLs has up to a thousand shared ACLs that the source has revoked, and that this cluster's own ACLs still grant
	// here. The follower writes it while there is any.
	LingeringACLs = Single[[]string]{"lingering-acls", lines}
	// Grant marks a user or a member of a group of users, by its digest, that both clusters have had, or this one since a promotion. The
	// follower writes it unless the notes are a quarter full, and so does a reversal. It goes when both lack it.
	Grant = Keyed[string, mirrorjob.Grant]{"grant/", text[string](), jsonOf[mirrorjob.Grant]()}
	// CopiedQuota marks a quota, by its entity and key in JSON, as the mirror's copy. The follower writes it before the quota,
	// and removes it after. A reversal writes it for those that the source had copied from here.
	CopiedQuota = Keyed[string, bool]{"quota/", text[string](), flag}
	// GroupSettings has the values of a group's settings that both clusters last had in common. The follower writes it after the
	// settings, and removes it with the last of them. A reversal passes it to the old side.
	GroupSettings = Keyed[string, map[string]string]{"group-settings/", groupID, values}
	// Withheld summarizes what is not copied without all rights, for "acl" and for "quota". The follower writes it while there is any.
	Withheld = Keyed[string, string]{"withheld/", text[string](), text[string]()}
	// FirstStarts has where the source's logs of a topic started before its partitions were created here. The follower writes
	// it then, as does a reversal that leaves a gap, and removes it once the local logs start there.
	FirstStarts = Keyed[string, []model.Offset]{"first-starts/", text[string](), offsets}
	// HiddenLimit marks a topic whose max.message.bytes another mirror's write fence hides. The follower writes it before it
	// creates the topic, and removes it when the source shows the limit.
	HiddenLimit = Keyed[string, bool]{"hidden-limit/", text[string](), flag}
	// Moves says whether a group's offsets have moved here, in all topics (moved/GROUP) or, with precedence, in one
	// (moved-in/GROUP/TOPIC). Whoever commits copies writes it, and it goes when the offsets are given back.
	Moves = Keyed[groupTopic, Move]{"moved", groupAndTopic, text[Move]()}

	// CheckpointProblem says why the checkpoint is not renewed. The checkpointer writes it while that is so.
	CheckpointProblem = Single[string]{"checkpoint/problem", text[string]()}
	// CheckpointOverdue says that records were copied for long after the checkpoint. The checkpointer writes it, and it goes with
	// the next checkpoint.
	CheckpointOverdue = Single[bool]{"checkpoint/overdue", flag}
	// LatePartitions names a partition that the checkpoint holds back or leaves out. The checkpointer writes it while there is any.
	LatePartitions = Single[string]{"checkpoint/late", text[string]()}
	// SchemaProblem says why checkpoints are stored without their schemas. The checkpointer writes it while that is so.
	SchemaProblem = Single[string]{"checkpoint/schema-problem", text[string]()}
	// SourceRegistry says whether the source's registry has had a schema, or does not exist. The checkpointer writes it.
	SourceRegistry = Single[Registry]{"checkpoint/registry", text[Registry]()}
	// Uncopied has the selected topics of the source that have no copy. The checkpointer writes it while there is any.
	Uncopied = Single[[]string]{"checkpoint/uncopied", words}
	// FailoverJournal has the plans of unfinished failovers and the last result, as compressed JSON. A failover writes it.
	FailoverJournal = Single[[]byte]{meta.FailoverJournalKey, binary}
	// DrillOffsets has the groups' offsets from before a drill, as compressed gob. Its start writes it, and its end removes it.
	DrillOffsets = Single[[]byte]{"drill-offsets", binary}

	// Fence has the write fence of a topic at the source. A command writes it before it installs the fence, and removes it
	// after it has lifted it.
	Fence = Keyed[string, mirrorjob.Fence]{"fence/", text[string](), jsonOf[mirrorjob.Fence]()}
	// OwnTopics has the topics that this cluster had of its own, and that a reversal leaves alone. The first promotion writes it.
	OwnTopics = Single[[]model.TopicID]{"own-topics", topicIDs}
	// FormerTopics has the topics that the old side had outside the mirror when a reversal made it one. The mirror that this one has
	// replaced would have copied those that match, so the next reversal takes them, even if they are in OwnTopics.
	FormerTopics = Single[[]model.TopicID]{"former-topics", topicIDs}
	// SumsAtPromotion has, by group, the sum of the offsets that were copied in a topic, or -1 if the group had committed here.
	// Each promotion replaces it.
	SumsAtPromotion = Keyed[string, map[string]int64]{"sums/", text[string](), jsonOf[map[string]int64]()}
	// Writes has, as JSON, what the source has written to a promoted topic. The watcher writes it while the topic is promoted.
	Writes = Keyed[model.TopicID, string]{"written/", topicID, text[string]()}

	// WayBacks has what a topic's latest reversal to Kafka has changed there. Its steps write it, and it outlasts the topic.
	WayBacks = Keyed[string, *WayBack]{"way-back/", text[string](), jsonOf[*WayBack]()}
	// ReversalHasCut says that a reversal has truncated records here, which a repeated one cannot see. The old side writes it first.
	ReversalHasCut = Single[bool]{"reversal-has-cut", flag}
	// Saves has the files that the leaders have written for a reversal, by node and path, so that a repeated one can name them.
	Saves = Keyed[string, mirrorjob.Save]{"saved/", text[string](), jsonOf[mirrorjob.Save]()}
	// OwnHistory marks a reversed topic that deletes records by its own retention, and otherwise only those that a user has erased
	// at the source. It has the settings that the reversal has kept. Each reversal replaces it, and it goes when the topic is purged.
	OwnHistory = Keyed[model.TopicID, []string]{"history/", topicID, names}
	// HistoryByName tells partitions that the topic of a name has OwnHistory or, while there is none, a soft-deleted one. The
	// follower derives it.
	HistoryByName = Keyed[string, bool]{meta.OwnHistoryKey, text[string](), flag}
	// Replaced has the mirror that a reversal has replaced by this one. The next reversal gives it back.
	Replaced = Single[*mirrorjob.Replaced]{"replaced", jsonOf[*mirrorjob.Replaced]()}
	// SourceSettings has that mirror's overrides. Release 0.6 knows only these.
	SourceSettings = Single[map[string]string]{"source-settings", jsonOf[map[string]string]()}
	// Standby says that the reversal has given a standby its mirror back.
	Standby = Single[bool]{"standby", flag}
	// Released has the settings that an update has set or unset. Each reversal removes it.
	Released = Single[[]string]{"released", words}
	// SchemasOpposite says that a reversal, and not the operator, has turned the copying of schemas off. Each reversal replaces it.
	SchemasOpposite = Single[bool]{"schemas-opposite", flag}

	// OwnSchemas says whether the registry had schemas of its own when it was locked. The first copy after each lock writes it.
	OwnSchemas = Single[Answer]{"schemas/own", text[Answer]()}
	// SchemasAgain has the registry's highest ids, and lets the next lock restore an exact copy unless they have changed. A
	// drill's end writes it, and it goes once the copy is exact.
	SchemasAgain = Single[string]{"schemas/again", text[string]()}
	// SchemaIDGap asks for a gap in the schema ids when the copying ends. A failover writes it, and it goes once there is the gap.
	SchemaIDGap = Single[bool]{"schemas/gap", flag}
)

// Move is the value of Moves: Moved, Commanded, GivenBack, or a result of MovedAt or CommandedAt.
type Move string

// Answer is yes, no, or "" for unknown.
type Answer string

// Registry is the value of SourceRegistry.
type Registry string

// The values of these types.
const (
	Moved          Move     = "1"
	Commanded      Move     = "="
	GivenBack      Move     = "0"
	Yes            Answer   = "1"
	No             Answer   = "0"
	RegistryUsed   Registry = "used"
	RegistryAbsent Registry = "absent"
)

// MovedAt is Moved, with the group's position at the source when it moved.
func MovedAt(position int64) Move { return Move("@" + strconv.FormatInt(position, 10)) }

// CommandedAt is MovedAt for a move by chronik mirror promote --groups, and not by a commit.
func CommandedAt(position int64) Move { return Commanded + MovedAt(position)[1:] }

// IsCommanded reports whether m is Commanded, or a result of CommandedAt.
func (m Move) IsCommanded() bool { return strings.HasPrefix(string(m), string(Commanded)) }

// HasPosition reports whether m is a result of MovedAt or CommandedAt.
func (m Move) HasPosition() bool { return len(m) > 1 }

// WayBack is the record of a topic's latest reversal to Kafka.
type WayBack struct {
	mirrorjob.WayBack
	// Promotion is the meta.Topic.Promotion that is reversed. The record is void once the topic has had another.
	Promotion string `json:"promotion"`
	// Accept is the consent with which the command was run. Only the first of its topics has it.
	Accept loss.Consent `json:"accept,omitempty"`
}

// groupTopic is a group's offsets in a topic, or in all topics if that is "".
type groupTopic = struct{ Group, Topic string }

// The decoders ignore errors, since they read only what the encoders have written.
var (
	groupAndTopic = codec[groupTopic]{
		func(key groupTopic) string {
			if key.Topic == "" {
				return "/" + url.PathEscape(key.Group)
			}
			return "-in/" + url.PathEscape(key.Group) + "/" + key.Topic
		},
		func(s string) (key groupTopic) {
			_, s, _ = strings.Cut(s, "/")
			s, key.Topic, _ = strings.Cut(s, "/")
			key.Group, _ = url.PathUnescape(s)
			return key
		},
	}
	groupID = codec[string]{url.PathEscape, func(s string) string {
		id, _ := url.PathUnescape(s)
		return id
	}}
	// values stores no note for an empty map.
	values = codec[map[string]string]{func(all map[string]string) string {
		if len(all) == 0 {
			return ""
		}
		return jsonOf[map[string]string]().encode(all)
	}, jsonOf[map[string]string]().decode}
	topicID = codec[model.TopicID]{model.TopicID.String, func(s string) model.TopicID {
		id, _ := model.ParseUUID(s)
		return id
	}}
	// topicIDs begins with "-", so that an empty list exists too.
	topicIDs = codec[[]model.TopicID]{
		func(ids []model.TopicID) string { return strings.TrimSpace("- " + strings.Trim(fmt.Sprint(ids), "[]")) },
		func(s string) []model.TopicID { return parseFields(s[1:], topicID.decode) },
	}
	// names does so too.
	names = codec[[]string]{
		func(all []string) string { return "- " + strings.Join(all, " ") },
		func(s string) []string { return parseFields(s[1:], text[string]().decode) },
	}
	offsets = codec[[]model.Offset]{
		func(all []model.Offset) string { return strings.Trim(fmt.Sprint(all), "[]") },
		func(s string) []model.Offset { return parseFields(s, jsonOf[model.Offset]().decode) },
	}
)

// parseFields parses a list that is separated by spaces. The result is not nil.
func parseFields[V any](s string, parse func(string) V) []V {
	all := []V{}
	for field := range strings.FieldsSeq(s) {
		all = append(all, parse(field))
	}
	return all
}
