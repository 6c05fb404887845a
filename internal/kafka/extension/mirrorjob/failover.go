package mirrorjob

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Failover makes all of a mirror's topics writable without its source. Repeating it continues an interrupted failover.
type Failover struct {
	DryRun bool `json:"dry_run,omitempty"`
	// KeepAll keeps every copied record instead of going back to the checkpoint. Transactions may then be split.
	KeepAll bool `json:"keep_all,omitempty"`
}

// FailoverResult says what a failover has done, or would do.
type FailoverResult struct {
	// Finished is set if an earlier failover has left nothing to do. The other fields are then that one's.
	Finished bool `json:"finished_before,omitempty"`
	// SourceAnswers is set by a dry run if the source can be reached.
	SourceAnswers bool `json:"source_answers,omitempty"`
	// Checkpoint is when the source had the state that the topics go back to; zero with KeepAll.
	Checkpoint time.Time `json:"checkpoint,omitzero"`
	Topics     int       `json:"topics"`
	// Partitions is in the order of topic and partition.
	Partitions []FailoverPartition `json:"partitions"`
	// Groups counts those whose offsets are the checkpoint's. BehindGroups may read the input of a few transactions again.
	Groups       int      `json:"groups"`
	BehindGroups []string `json:"behind_groups,omitempty"`
	// LeftOutGroups keep the offsets that they have in this cluster.
	LeftOutGroups []LeftOut `json:"left_out_groups,omitempty"`
}

// FailoverPartition is a partition after a failover.
type FailoverPartition struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	// End is where the source's records end. CutOff counts the copied offsets from there on.
	End    model.Offset `json:"end"`
	CutOff int64        `json:"cut_off"`
	// Saved says where the records that were cut off are.
	Saved string `json:"saved,omitempty"`
	// Inconsistent says why the partition keeps all its records, and may not match the checkpoint.
	Inconsistent string `json:"inconsistent,omitempty"`
}
