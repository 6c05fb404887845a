package mirrorjob

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Reverse is one step of a reversal. The client coordinates the steps, since they involve two clusters.
//
// A request sets one of Step, Close and Reopen.
//
// Most steps need only Topics. These read more:
//
//	StepRights   Mirrors
//	StepCheck    Points and Restarts
//	StepHold     Adoptions
//	StepSave     Saves
//	StepFollow   Points, Restarts, Adoptions, and the fields from Offsets to Shared
type Reverse struct {
	Step   ReverseStep `json:"step,omitempty"`
	Topics []string    `json:"topics,omitempty"`
	// DryRun is set for the steps that change nothing, which keeps them out of the audit log.
	DryRun bool `json:"dry_run,omitempty"`

	// Mirrors says that the old side becomes a mirror.
	Mirrors bool `json:"mirrors,omitempty"`
	// Points has each partition's new end offset, by topic.
	Points map[string][]model.Offset `json:"points,omitempty"`
	// Restarts has the partitions that the old side empties and copies again.
	Restarts []Restart `json:"restarts,omitempty"`
	// Adoptions has the topics to hold. In StepFollow it has topics that the promoted cluster has deleted, with their ids here.
	Adoptions []Adoption `json:"adoptions,omitempty"`
	// Saves has the files to write.
	Saves []Save `json:"saves,omitempty"`

	// Offsets has the changes of the old side's group offsets.
	Offsets []OffsetChange `json:"offsets,omitempty"`
	// Cuts says that the old side loses records, in these topics or in others.
	Cuts bool `json:"cuts,omitempty"`
	// Recopied is ReverseResult.Recopied of StepCheck, which permits these cuts.
	Recopied map[string]model.Offset `json:"recopied,omitempty"`
	// Replaced is the promoted cluster's mirror, which the old side keeps until it is reversed in turn.
	Replaced *Replaced `json:"replaced,omitempty"`
	// Settings repeats the overrides of that mirror, for a controller of release 0.7.
	Settings map[string]string `json:"settings,omitempty"`
	// Standby says that the old side gets a standby's mirror back.
	Standby bool `json:"standby,omitempty"`
	// SchemasOpposite says that the mirror copies no schemas only because the promoted cluster's still does.
	SchemasOpposite bool `json:"schemas_opposite,omitempty"`
	// Shared is the result of StepRights.
	Shared SharedRights `json:"shared,omitzero"`

	// Close stops writes to promoted topics, and returns when their transactions have ended.
	Close []string `json:"close,omitempty"`
	// Reopen makes closed topics writable again.
	Reopen []string `json:"reopen,omitempty"`
}

// Replaced is a mirror that a reversal has replaced by one in the opposite direction.
type Replaced struct {
	Spec model.MirrorSpec `json:"spec"`
	// Primary is set if a reversal had made it, other than by giving a standby its mirror back.
	Primary bool `json:"primary,omitempty"`
}

// ReverseStep names a step of a reversal.
type ReverseStep string

// The steps at the promoted cluster.
const (
	// StepDescribe returns how far the topics are reversed. It is also for the old side.
	StepDescribe ReverseStep = "describe"
	// StepOffsets returns the groups' offsets in Topics. It is also for the old side.
	StepOffsets ReverseStep = "offsets"
	// StepRights compares the two sides' rights.
	StepRights ReverseStep = "rights"
	// StepBegin records that Topics are being reversed. Those that no mirror has join this one.
	StepBegin ReverseStep = "begin"
	// StepUnfence lifts the fences of Topics at the source.
	StepUnfence ReverseStep = "unfence"
	// StepFinish records that the reversal of Topics is complete.
	StepFinish ReverseStep = "finish"
	// StepGiveUp removes the record of StepBegin.
	StepGiveUp ReverseStep = "give_up"
)

// The steps at an old side that becomes a mirror.
const (
	// StepCheck says whether topics can be truncated to Points. The mirror need not exist yet.
	StepCheck ReverseStep = "check"
	// StepHold puts existing topics under the mirror in the held phase, and returns when their logs no longer grow.
	StepHold ReverseStep = "hold"
	// StepSave has the leaders of held topics save what StepFollow will take.
	StepSave ReverseStep = "save"
	// StepFollow resets offsets in held topics, truncates the topics to Points, and starts to mirror them. Topics
	// has the ones that the mirror is to create.
	StepFollow ReverseStep = "follow"
	// StepRelease makes Topics that StepHold has held writable again.
	StepRelease ReverseStep = "release"
)

// ReverseResult has what a reversal needs to know of a mirror, besides its status.
type ReverseResult struct {
	// Own has the topics that the cluster had of its own when the mirror was first promoted. OwnKnown is false if the
	// mirror has no record of them.
	Own      []string `json:"own,omitempty"`
	OwnKnown bool     `json:"own_known,omitempty"`
	// Reversing has the topics whose reversal has begun, and Reversed those for which it is complete.
	Reversing []string `json:"reversing,omitempty"`
	Reversed  []string `json:"reversed,omitempty"`
	// FailedOver has the topics that a failover has made writable, and Joined those that never followed the source.
	FailedOver []string `json:"failed_over,omitempty"`
	Joined     []string `json:"joined,omitempty"`
	// SourceIDs has the source's id of each topic that has another one here.
	SourceIDs map[string]model.TopicID `json:"source_ids,omitempty"`
	// Deleted has the topics that were deleted after their promotion.
	Deleted []string `json:"deleted,omitempty"`
	// FormerIDs has the source's id of each such topic, also if its name is in use again. It may be missing.
	FormerIDs map[string]model.TopicID `json:"former_ids,omitempty"`
	// Replaced and Settings are those of the reversal that has made this cluster a mirror. Primary is as in Replaced.
	Replaced *Replaced         `json:"replaced,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
	Primary  bool              `json:"primary,omitempty"`

	// Offsets is the result of StepOffsets.
	Offsets []GroupOffset `json:"offsets,omitempty"`

	// Saves is the result of StepSave. StepCheck returns those of all earlier ones.
	Saves []Save `json:"saves,omitempty"`

	// Shared and Account are the result of StepRights.
	Shared  SharedRights `json:"shared,omitzero"`
	Account loss.Account `json:"account,omitempty"`
	// The rest is the result of StepCheck. HasCut is set if an earlier StepFollow had Cuts.
	Uncuttable []Uncuttable `json:"uncuttable,omitempty"`
	HasCut     bool         `json:"has_cut,omitempty"`
	// Unsettled has the last stable offset of each partition in which a transaction is open at the point.
	Unsettled map[string]model.Offset `json:"unsettled,omitempty"`
	// Recopied has the same for those in which that offset has left the disks. The object store cannot hold an open transaction, so
	// these logs are cut there, and get the records up to the point again.
	Recopied map[string]model.Offset `json:"recopied,omitempty"`
	// KeepsHistory is always set, since the command line of release 0.7 refuses a controller without it.
	KeepsHistory bool `json:"keeps_history,omitempty"`
}

// Save is a file with a partition's batches from offset From on, and with the transactions that are open there, but for those of
// the producers in Commit.
type Save struct {
	Topic     string             `json:"topic"`
	Partition model.Partition    `json:"partition"`
	From      model.Offset       `json:"from"`
	Commit    []model.ProducerID `json:"commit,omitempty"`
	// Path is the file on the old side's Node, and Copy the one where the command runs.
	Node model.NodeID `json:"node"`
	Path string       `json:"path,omitempty"`
	Copy string       `json:"copy,omitempty"`
}

// SharedRights has the keys of the old side's ACLs and quotas that the promoted cluster has had too. The client only passes them on.
type SharedRights struct {
	ACLs   []string         `json:"acls,omitempty"`
	Quotas []string         `json:"quotas,omitempty"`
	Grants map[string]Grant `json:"grants,omitempty"`
	// GroupSettings has, by group, the values that both clusters last had in common.
	GroupSettings map[string]map[string]string `json:"group_settings,omitempty"`
}

// Grant is the note on a user or a member that both clusters have had. Its fields are versions, which change with a password.
type Grant struct {
	// From and To are those of the side in use and of the other side, when the two were last in step. "" is a side that never had it.
	From string `json:"f"`
	To   string `json:"t"`
	// Latest is that of the side in use when it last answered, or "" if it lacked the grant.
	Latest string `json:"l"`
}

// GroupPartition identifies a group's offset in a partition.
type GroupPartition struct {
	Group     string          `json:"group"`
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
}

// GroupOffset is a committed offset, or a share group's start offset.
type GroupOffset struct {
	GroupPartition
	Offset model.Offset `json:"offset"`
	// Moved is set if the group's offsets in the topic are no copies. InUse is set if it has members that consume the
	// topic, or offsets in an open transaction.
	Moved bool `json:"moved,omitempty"`
	InUse bool `json:"in_use,omitempty"`
	// Began is set if the group had no offset in the topic when that was promoted, and so has begun where its reset policy says.
	Began bool `json:"began,omitempty"`
}

// OffsetChange is what a reversal does with an offset of the old side.
type OffsetChange struct {
	GroupPartition
	// To is model.NoOffset if the offset is deleted.
	From model.Offset `json:"from"`
	To   model.Offset `json:"to"`
	// Stays is set if the group never moved, and keeps the progress that it has made at the old side. Pinned is set if
	// the promoted cluster has an older offset. The group then counts as moved to the old side, so that it is not copied.
	Stays  bool `json:"stays,omitempty"`
	Pinned bool `json:"pinned,omitempty"`
}

// Restart is a partition whose records the old side deletes, to copy the promoted cluster's from Start on. So what
// was erased there is erased at the old side too.
type Restart struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	Start     model.Offset    `json:"start"`
	// Compacted is set unless the cause is an erasure that has passed the common point.
	Compacted bool `json:"compacted,omitempty"`
}

// Uncuttable is a partition of the old side that cannot be truncated to its common point.
type Uncuttable struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	Point     model.Offset    `json:"point"`
	Cause     UncuttableCause `json:"cause"`
	Reason    string          `json:"reason"`
}

// UncuttableCause is what has passed the common point, and cannot be undone.
type UncuttableCause string

// The causes.
const (
	CauseTrimmed   UncuttableCause = "trimmed"
	CauseCompacted UncuttableCause = "compacted"
	// CauseTransaction: a transaction is open at the point, and its first records are deleted or compacted.
	CauseTransaction UncuttableCause = "transaction"
)

// Adoption identifies a topic that exists in both clusters, and that the mirror continues instead of copying it in
// full.
type Adoption struct {
	Topic string        `json:"topic"`
	ID    model.TopicID `json:"id"`
	// Partitions is the topic's partition count at the source, and Epoch its highest leader epoch there.
	Partitions int32             `json:"partitions"`
	Epoch      model.LeaderEpoch `json:"epoch"`
	// OwnID is set if the topic has another id here than at the source.
	OwnID bool `json:"own_id,omitempty"`
}

// CopyBack is one of the steps that only a reversal to Kafka has. The others are in Reverse.
type CopyBack struct {
	Step   CopyBackStep `json:"step"`
	Topics []WayBack    `json:"topics,omitempty"`
	// Accept is the operator's consent. It is stored with the changes, for the command that the status suggests.
	Accept loss.Consent `json:"accept,omitempty"`
	// DryRun is set for CopyBackSurvey, which keeps it out of the audit log.
	DryRun bool `json:"dry_run,omitempty"`
}

// CopyBackStep names a step of a reversal to Kafka.
type CopyBackStep string

// The steps. Each is idempotent.
const (
	// CopyBackSurvey returns what the plan needs to know. It changes nothing.
	CopyBackSurvey CopyBackStep = "survey"
	// CopyBackGroups is CopyBackSurvey for the groups alone.
	CopyBackGroups CopyBackStep = "groups"
	// CopyBackBegin is CopyBackRecord for a run's first changes. It also does what StepBegin does.
	CopyBackBegin CopyBackStep = "begin"
	// CopyBackRecord stores the changes that the client is about to make at Kafka.
	CopyBackRecord CopyBackStep = "record"
	// CopyBackReturn lifts the fences of closed topics, and makes the source their owner.
	CopyBackReturn CopyBackStep = "return"
	// CopyBackReopen restores the fences, and makes the topics writable here.
	CopyBackReopen CopyBackStep = "reopen"
	// CopyBackUndone records that the client has undone its changes at Kafka, apart from those in Topics.
	CopyBackUndone CopyBackStep = "undone"
)

// CopyBackResult is the result of a CopyBack step.
type CopyBackResult struct {
	// Commits says where clients have committed here, in the topics that belong to the mirror.
	Commits []LocalCommits `json:"commits,omitempty"`
	// AtPromotion has, by topic and group, the sum of the group's offsets at the source when the topic was promoted. It
	// is negative if it is not known for the group. A topic for which no sums are known is missing.
	AtPromotion map[string]map[string]int64 `json:"at_promotion,omitempty"`
	// MovedAgain has the topics that were promoted again since an earlier way back, whose progress is therefore void.
	MovedAgain []string `json:"moved_again,omitempty"`
	// LeftOut has the schemas that the source's registry lacks, or the fences that CopyBackReopen could not restore.
	LeftOut []loss.Entry `json:"left_out,omitempty"`
}

// WayBack is what a reversal to Kafka may have changed there in one topic. Each change is recorded before it is made.
type WayBack struct {
	Topic string `json:"topic"`
	// Created is set if the topic is new at Kafka. Otherwise AddedPartitions counts its new partitions.
	Created         bool  `json:"created,omitempty"`
	AddedPartitions int32 `json:"added_partitions,omitempty"`
	// Offsets counts the groups' offsets that were committed at Kafka.
	Offsets int `json:"offsets,omitempty"`
	// Trimmed is set if records were deleted at Kafka, because they are deleted here.
	Trimmed bool `json:"trimmed,omitempty"`
	// Ends has, for each partition, the offset at Kafka beyond which others have written. It is nil during the copy.
	Ends []model.Offset `json:"ends,omitempty"`

	// The controller sets the fields below.

	// Unfenced is set if the topic had a fence, which the reversal lifts.
	Unfenced bool `json:"unfenced,omitempty"`
	// Copying is set until the way back is complete, or is given up.
	Copying bool `json:"copying,omitempty"`
	// Undoing is set from the reopening of the topic until the changes at Kafka are undone.
	Undoing bool `json:"undoing,omitempty"`
}

// Changes lists the changes at Kafka, for the operator.
func (w *WayBack) Changes() string {
	var changes []string
	add := func(made bool, text string) {
		if made {
			changes = append(changes, text)
		}
	}
	add(len(w.Ends) == 0 || slices.Max(w.Ends) > 0, "records copied")
	add(w.Unfenced, "fence lifted")
	add(w.Created, "topic created")
	add(w.AddedPartitions > 0, fmt.Sprintf("%d partitions added", w.AddedPartitions))
	add(w.Trimmed, "records deleted")
	add(w.Offsets > 0, fmt.Sprintf("%d offsets of groups committed", w.Offsets))
	return cmp.Or(strings.Join(changes, ", "), "nothing")
}
