package replica

import "github.com/chronik/chronik/internal/kafka/model"

// EffectKind says what the caller has to do; see the package comment.
type EffectKind uint8

// The effects.
const (
	// StartEpoch records that Epoch starts at the log's end.
	StartEpoch EffectKind = iota + 1
	// SaveNormal makes Epoch the durable normal epoch, and then calls NormalSaved.
	SaveNormal
	// Truncate durably truncates the log to Offset. The caller then calls Truncated.
	Truncate
	// StartOver drops the log durably and begins it at Offset, with the producers that came with the
	// message, if any. Then it calls Truncated.
	StartOver
	// Append appends the batches that came with the Data message, in whose event
	// it is returned.
	Append
	// Send sends Message to Node.
	Send
	// Committed reports that the high watermark is now Offset.
	Committed
	// Propose submits Change to the controller.
	Propose
	// AdvanceStart drops the records below Offset, as the leader has.
	AdvanceStart
	// Reply gives Answer to the controller.
	Reply
	// ReportLoss reports that Node lacks committed records below Offset. It is this replica, or else the leader of Epoch.
	ReportLoss
)

// Effect is one action for the caller. Kind decides which fields are used.
type Effect struct {
	Kind    EffectKind
	Keep    Keep // of Truncate and StartOver
	Offset  model.Offset
	Epoch   model.LeaderEpoch
	Node    model.NodeID
	Message Message
	Change  *Change
	Answer  Answer
}

// Change proposes a new ISR. The controller accepts it only if the partition still has these epochs, and joining
// members still have these broker epochs.
type Change struct {
	LeaderEpoch    model.LeaderEpoch
	PartitionEpoch model.PartitionEpoch
	ISR            []ChangeMember
	Lost           []model.NodeID
	// Urgent is set if commits may have to wait for the change.
	Urgent bool
}

// ChangeMember is a member of a proposed ISR.
type ChangeMember struct {
	Node model.NodeID
	// BrokerEpoch identifies the run of the broker whose log the leader has seen. It comes from the follower's stream
	// if the member joins, and from the metadata if it stays.
	BrokerEpoch model.BrokerEpoch
}

// Answer is a replica's answer in an election. The greatest NormalEpoch wins, then the greatest End.
type Answer struct {
	LeaderEpoch model.LeaderEpoch // of the question
	NormalEpoch model.LeaderEpoch
	End         model.Offset
	// HighWatermark is the end of what the replica knows to be committed.
	HighWatermark model.Offset
	LastEpoch     model.LeaderEpoch
	// Unconfirmed is set if the replica has neither led nor caught up with a leader since a crash.
	Unconfirmed bool
	// Acknowledged is the offset below which records may have been acknowledged without a commit, when this replica led in LedEpoch.
	// Both are 0 unless it is the last leader that it knows of.
	LedEpoch     model.LeaderEpoch
	Acknowledged model.Offset
}
