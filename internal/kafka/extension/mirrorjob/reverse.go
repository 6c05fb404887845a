package mirrorjob

import "github.com/chronik/chronik/internal/kafka/model"

// Reverse is one step of a reversal. The client coordinates the steps, since they involve two clusters.
//
// A request sets either Step, or one of Unfence, Close, Reopen, Adopt and Follow. A controller that does not know Step
// finds no step in the request, and refuses it. So it never applies to all topics what was meant for some.
type Reverse struct {
	Step   ReverseStep `json:"step,omitempty"`
	Topics []string    `json:"topics,omitempty"`
	// DryRun is set for the steps that change nothing, which keeps them out of the audit log.
	DryRun bool `json:"dry_run,omitempty"`
	// Adoptions is for StepHold.
	Adoptions []Adoption `json:"adoptions,omitempty"`
	// Points is for StepCheck and StepFollow. It has each partition's new end offset, by topic.
	Points map[string][]model.Offset `json:"points,omitempty"`

	// Close stops writes to promoted topics, and returns when their transactions have ended.
	Close []string `json:"close,omitempty"`
	// Reopen makes closed topics writable again.
	Reopen []string `json:"reopen,omitempty"`

	// Unfence, Adopt and Follow are StepUnfence, StepHold and StepFollow for the whole mirror. Older command lines send
	// them.
	Unfence bool                      `json:"unfence,omitempty"`
	Adopt   []Adoption                `json:"adopt,omitempty"`
	Follow  map[string][]model.Offset `json:"follow,omitempty"`
}

// ReverseStep names a step of a reversal.
type ReverseStep string

// The steps at the promoted cluster.
const (
	// StepDescribe returns a ReverseResult. It is also for the old side.
	StepDescribe ReverseStep = "describe"
	// StepBegin records that Topics are being reversed. Those that no mirror has join this one.
	StepBegin ReverseStep = "begin"
	// StepUnfence lifts the fences of Topics at the source.
	StepUnfence ReverseStep = "unfence"
	// StepFinish records that the reversal of Topics is complete.
	StepFinish ReverseStep = "finish"
)

// The steps at an old side that becomes a mirror.
const (
	// StepHold puts existing topics under the mirror in the held phase, and returns when their logs no longer grow.
	StepHold ReverseStep = "hold"
	// StepFollow truncates held topics to Points, and starts to mirror them.
	StepFollow ReverseStep = "follow"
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
}

// Adoption identifies a topic that exists in both clusters, and that the mirror continues instead of copying it in
// full.
type Adoption struct {
	Topic string        `json:"topic"`
	ID    model.TopicID `json:"id"`
	// Partitions is the topic's partition count at the source, and Epoch its highest leader epoch there.
	Partitions int32             `json:"partitions"`
	Epoch      model.LeaderEpoch `json:"epoch"`
}
