package replica

import "github.com/chronik/chronik/internal/kafka/model"

// Stream identifies one session of a follower with its leader: the follower's broker epoch, and a counter within it.
// Messages of older streams are dropped, since the follower's log may have changed since.
type Stream struct {
	BrokerEpoch model.BrokerEpoch
	Number      uint32
}

func (s Stream) before(t Stream) bool {
	return s.BrokerEpoch < t.BrokerEpoch || s.BrokerEpoch == t.BrokerEpoch && s.Number < t.Number
}

// Kind says which fields of a Message are used. Stream and Epoch always are.
type Kind uint8

// The messages, in the order of a session.
const (
	// Position (follower → leader) begins a stream, and describes the follower's log by Start, End and LastEpoch.
	Position Kind = iota + 1
	// Diverged (leader → follower) has the leader's greatest epoch that does not exceed the follower's last, as
	// LastEpoch, and its End. The follower truncates and sends a new Position.
	Diverged
	// Agreed (leader → follower) says that the logs match up to End, and the follower truncates the rest. With
	// StartOver it deletes its log and begins at End. It also has ElectedEnd.
	Agreed
	// Data (leader → follower) has the batches from End on, if any, with NewestEpoch, HighWatermark and Start.
	Data
	// Ack (follower → leader) has the follower's durable log end as End, and Normal.
	Ack
)

// Message is what the replicas of a partition say to each other. Epoch is the
// leader epoch that its sender knows; a receiver that knows a newer one drops it.
type Message struct {
	Kind   Kind
	Stream Stream
	Epoch  model.LeaderEpoch
	Start  model.Offset // log start offset
	End    model.Offset
	// LastEpoch is the last leader epoch in the log, or NoLeaderEpoch if it is empty.
	LastEpoch model.LeaderEpoch
	StartOver bool
	// ElectedEnd is the leader's log end when it was elected.
	ElectedEnd    model.Offset
	HighWatermark model.Offset
	// NewestEpoch is the greatest leader epoch among the batches, or NoLeaderEpoch if there are none. The receiver
	// sets it from the batches.
	NewestEpoch model.LeaderEpoch
	// Normal is set if the follower is durably normal in Epoch.
	Normal bool
}
