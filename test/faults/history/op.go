package history

import (
	"strings"
	"time"
)

// Kind is what a client did.
type Kind string

// The kinds, and the fields that they use beside the times and the client.
const (
	// Produce is one record that was sent: Partition, Value, Sequence, Outcome, and
	// Offset where it was acknowledged.
	Produce Kind = "produce"
	// Read is what one poll of a consumer brought from one partition: Partition, Session,
	// Records.
	Read Kind = "read"
	// Final is a read of the reader that comes last, when everything is at rest. What
	// it read is the log that all else is compared with. Offset is how far it has come,
	// where there may be something else than records.
	Final Kind = "final"
	// End is the end of a partition as the last reader was told it: Partition, Offset.
	End Kind = "end"
	// Commit is an offset that a member of a group committed: Group, Partition, Offset,
	// Outcome.
	Commit Kind = "commit"
	// Committed is a group's offset as it was asked for: Group, Partition, Offset (-1: none). Of the
	// share group it is the start offset.
	Committed Kind = "committed"
	// Trouble is an error that a consumer was told, which it goes on after: Note.
	Trouble Kind = "trouble"
	// Transaction is one that its producer has done with: Sequence, Writes, Outcome.
	Transaction Kind = "transaction"
	// Finished is the last that comes of those who write transactions in one process.
	Finished Kind = "finished"
	// Accept is what a member of the share group has accepted of one poll: Partition, Records, and
	// Outcome, which is Acked if the broker confirmed it. Began is when the member's client was made.
	Accept Kind = "accept"
	// CaughtUp is the wait for a run's guest to get to the end of its topic: Group, Outcome, Note.
	CaughtUp Kind = "caught-up"
)

// Group is a kind of group. Every run has classic groups, and one of another kind, its guest. The guest's id
// is its kind.
type Group string

// The kinds of groups.
const (
	Classic  Group = ""
	Consumer Group = "consumer" // of KIP-848
	Share    Group = "share"
	Streams  Group = "streams"
)

// GuestOf has the kinds take turns by seed. All at once would leave the nodes too little of a small machine.
func GuestOf(seed uint64) Group { return [...]Group{Streams, Consumer, Share}[seed%3] }

// Counts is the topic that the Streams group writes. Record n of a partition, from 1, is Copy(n, value)
// of record n of the same partition of Source.
const Counts = "counts"

// Source and Target are topics that transactions write to. A job copies all of Source into
// Target, each record to the partition of the same number; its values are those of Copy.
const (
	Source = "source"
	Target = "target"
)

// Copy is a value that says of which it is a copy: name is unique in a run.
func Copy(name, of string) string { return name + copied + of }

// CopyOf returns what a value is a copy of, if it is one.
func CopyOf(value string) (of string, is bool) {
	_, of, is = strings.Cut(value, copied)
	return of, is
}

// copied is between a copy's own name and the value that it is a copy of.
const copied = "="

// Outcome is what a client knows of what it asked for.
type Outcome string

const (
	// Acked is acknowledged; of a transaction, that it is committed.
	Acked Outcome = "acked"
	// Aborted is a transaction of which nothing may be seen.
	Aborted Outcome = "aborted"
	// Unknown is given up by the client: done or not.
	Unknown Outcome = "unknown"
	// Pending was neither acknowledged nor given up when the run ended, long after the
	// last fault.
	Pending Outcome = "pending"
)

// NoOffset stands where a client was not told an offset.
const NoOffset = -1

// Op is one operation of one client. Times are of the machine's monotonic clock
// (CLOCK_MONOTONIC), which the processes of a machine share.
type Op struct {
	Began  time.Duration `json:"began"`
	Ended  time.Duration `json:"ended"`
	Client string        `json:"client"`
	Kind   Kind          `json:"kind"`
	Group  Group         `json:"group,omitempty"`

	// Topic is empty for the one that knows no transactions.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`

	// Value is unique in a run. Sequence counts what the client has sent to the partition,
	// or its transactions.
	Value    string  `json:"value,omitempty"`
	Sequence int64   `json:"sequence,omitempty"`
	Outcome  Outcome `json:"outcome,omitempty"`

	// Session is new whenever a consumer begins anew at an offset, where its offsets
	// may go back.
	Session int64    `json:"session,omitempty"`
	Records []Record `json:"records,omitempty"`

	// Writes are a transaction's records, in the order in which they were sent.
	Writes []Write `json:"writes,omitempty"`

	Note string `json:"note,omitempty"`
}

// Write is one record of a transaction.
type Write struct {
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	Value     string `json:"v"`
}

// Record is a record as a consumer got it.
type Record struct {
	Offset int64  `json:"o"`
	Value  string `json:"v"`
}
