package insight

import (
	"time"

	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/model"
)

// Past is what has happened to a group, which may be deleted by now. The newest comes first.
type Past struct {
	// Keeps: the cluster's metadata.version lets it keep offsets.
	Keeps   bool     `json:"keeps_offsets"`
	Kept    []Kept   `json:"offset_changes"`
	Changes []Change `json:"changes"`
}

// Kept has the offsets from before they were set or deleted.
type Kept struct {
	Number   int64     `json:"number"`
	Time     time.Time `json:"time"`
	Reason   string    `json:"reason"`
	ClientID string    `json:"client_id"`
	Share    bool      `json:"share"`
	Before   []Offset  `json:"before"`
}

// Offset is what a group had of a partition. It is -1 if it had nothing.
type Offset struct {
	Topic       string            `json:"topic"`
	TopicID     string            `json:"topic_id"`
	Partition   model.Partition   `json:"partition"`
	Offset      model.Offset      `json:"offset"`
	LeaderEpoch model.LeaderEpoch `json:"leader_epoch"`
	// Metadata is in base64, since it need not be UTF-8.
	Metadata []byte `json:"metadata"`
}

// Change is a history.Change. Its durations are known once the group has settled.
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
