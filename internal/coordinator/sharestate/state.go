package sharestate

import (
	"bytes"
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/model"
)

// Key names a partition that a share group reads.
type Key struct {
	Topic     model.TopicID
	Partition model.Partition
}

// Compare orders keys by topic, then by partition.
func (k Key) Compare(other Key) int {
	return cmp.Or(bytes.Compare(k.Topic[:], other.Topic[:]), cmp.Compare(k.Partition, other.Partition))
}

// Delivery says what has become of a record. The numbers are Kafka's. Its 1, for a record
// that a consumer holds, is never stored: a lock ends with the leader that gave it.
type Delivery int8

// What can become of a record. Acknowledged and Archived are final.
const (
	Available    Delivery = 0 // it is delivered again
	Acknowledged Delivery = 2 // a consumer has accepted it
	Archiving    Delivery = 3 // it is given up, and may not be in the dead-letter topic yet
	Archived     Delivery = 4 // it is given up
)

// Batch is a run of offsets, First to Last inclusive, that have fared alike.
type Batch struct {
	First, Last model.Offset
	State       Delivery
	Deliveries  int16
}

// NoStart is the start of a partition whose leader has not chosen one yet.
const NoStart model.Offset = -1

// State is how far a group has got with one partition, or a change to that.
type State struct {
	Key
	// StateEpoch changes when the state is replaced: initialized, altered or deleted.
	StateEpoch int32
	// LeaderEpoch is that of the partition's leader. Older leaders are fenced.
	LeaderEpoch model.LeaderEpoch
	// Start is the offset below which every record is done with, or NoStart.
	Start model.Offset
	// Complete counts the offsets from Start on whose state is final. The coordinator
	// counts them itself, and ignores what a change says.
	Complete int32
	// Batches are what is known of offsets from Start on. The coordinator answers with them
	// in order and without overlaps; a change may have them in any order.
	Batches []Batch
	// Ends are given to Read alone: where earlier epochs end in the leader's log, the newest first.
	Ends []EpochEnd
}

// EpochEnd says that a log has no record of Epoch, or of an earlier one, from End on.
type EpochEnd struct {
	Epoch model.LeaderEpoch
	End   model.Offset
}

// Result is the answer for one partition. Its Key is set also with an error.
type Result struct {
	State
	Err *kerr.Error
}
