package mirrorjob

import "github.com/chronik/chronik/internal/kafka/model"

// Verify compares mirrored logs with the source's. It changes nothing.
type Verify struct {
	// Topics names the topics to compare. If it is empty, all topics of the mirror are compared.
	Topics []string `json:"topics,omitempty"`
}

// VerifyResult has the compared partitions, sorted by topic and partition.
type VerifyResult struct {
	Partitions []VerifiedPartition `json:"partitions"`
}

// VerifiedPartition is the result of comparing one partition.
type VerifiedPartition struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	// The logs are equal in [From, To). Without a Difference or an Error, this range covers all offsets that both have.
	From model.Offset `json:"from"`
	To   model.Offset `json:"to"`
	// Bytes counts what was read from the source.
	Bytes int64 `json:"bytes"`
	// OnlyHere and OnlyAtSource count the records of a compacted topic that the other side has removed.
	OnlyHere     int64 `json:"only_here,omitempty"`
	OnlyAtSource int64 `json:"only_at_source,omitempty"`
	// Difference says how the logs differ at the offset To.
	Difference string `json:"difference,omitempty"`
	// Error says why the comparison has stopped at To.
	Error string `json:"error,omitempty"`
}

// Equal reports whether the logs were compared to the end, and are equal.
func (p VerifiedPartition) Equal() bool { return p.Difference == "" && p.Error == "" }
