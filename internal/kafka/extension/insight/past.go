package insight

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Past is the history and the saved offsets of a group, which may have been deleted. Both lists are newest first.
type Past struct {
	// KeepsOffsets is always set. The command line of the previous release offers an undo only if it is.
	KeepsOffsets  bool           `json:"keeps_offsets"`
	OffsetChanges []OffsetChange `json:"offset_changes"`
	Changes       []Change       `json:"changes"`
}

// OffsetChange is one reset or deletion, with the offsets from before it.
type OffsetChange struct {
	Number   int64     `json:"number"`
	Time     time.Time `json:"time"`
	Reason   string    `json:"reason"`
	ClientID string    `json:"client_id"`
	Share    bool      `json:"share"`
	Before   []Offset  `json:"before"`
}

// Offset is a group's earlier offset for one partition, or -1 if it had none.
type Offset struct {
	Topic       string            `json:"topic"`
	TopicID     string            `json:"topic_id"`
	Partition   model.Partition   `json:"partition"`
	Offset      model.Offset      `json:"offset"`
	LeaderEpoch model.LeaderEpoch `json:"leader_epoch"`
	// Metadata is in base64, since it need not be UTF-8.
	Metadata []byte `json:"metadata"`
}

// Change is a history.Change as JSON. Its durations are set once the rebalance has ended.
type Change struct {
	Time         time.Time `json:"time"`
	Cause        string    `json:"cause"`
	Epoch        int32     `json:"epoch"`
	Members      int       `json:"members"`
	Member       string    `json:"member,omitempty"`
	Instance     string    `json:"instance,omitempty"`
	ClientID     string    `json:"client_id,omitempty"`
	Host         string    `json:"host,omitempty"`
	Detail       string    `json:"detail,omitempty"`
	Settled      bool      `json:"settled"`
	TookMs       *int64    `json:"took_ms,omitempty"`
	StandstillMs *int64    `json:"standstill_ms,omitempty"`
}

// ChangeOf converts a change.
func ChangeOf(c *history.Change) Change {
	row := Change{
		Time: c.At.UTC().Truncate(time.Millisecond), Cause: c.Cause.String(), Epoch: c.Epoch, Members: c.Members,
		Member: c.Member, Instance: c.Instance, ClientID: c.ClientID, Host: c.Host, Detail: c.Detail, Settled: c.Settled,
	}
	if c.Settled {
		row.TookMs, row.StandstillMs = new(c.Took.Milliseconds()), new(c.Standstill.Milliseconds())
	}
	return row
}
