package sharestate

import (
	"bytes"
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Key identifies a partition that a share group consumes.
type Key struct {
	Topic     model.TopicID
	Partition model.Partition
}

// Compare orders keys by topic, then by partition.
func (k Key) Compare(other Key) int {
	return cmp.Or(bytes.Compare(k.Topic[:], other.Topic[:]), cmp.Compare(k.Partition, other.Partition))
}

// DeliveryState is the delivery state of a record. The numbers are Kafka's. State 1, acquired, is never stored, since a
// lock ends with the leader that granted it.
type DeliveryState int8

// The delivery states. Acknowledged and Archived are final.
const (
	Available    DeliveryState = 0 // it is delivered again
	Acknowledged DeliveryState = 2 // a consumer has accepted it
	Archiving    DeliveryState = 3 // it will not be delivered again, and may not be in the dead-letter topic yet
	Archived     DeliveryState = 4 // it will not be delivered again
)

// Batch is a run of offsets, First to Last inclusive, with the same delivery state and count.
type Batch struct {
	First, Last model.Offset
	State       DeliveryState
	Deliveries  int16
}

// NoStart is the start offset of a partition whose leader has not chosen one yet.
const NoStart model.Offset = -1

// State is the state of one share partition, or an update to it.
type State struct {
	Key
	// StateEpoch changes when the state is replaced: initialized, altered or deleted.
	StateEpoch int32
	// LeaderEpoch is that of the partition's leader. Older leaders are fenced.
	LeaderEpoch model.LeaderEpoch
	// Start is the share-partition start offset, below which every record is finished, or NoStart.
	Start model.Offset
	// Complete counts the offsets from Start on whose state is final. The coordinator computes it, and ignores the
	// value in an update.
	Complete int32
	// Batches are the known states of offsets from Start on. The coordinator returns them sorted and without
	// overlaps; an update may have them in any order.
	Batches []Batch
	// Ends is only for Read: the end offsets of earlier epochs in the leader's log, newest first.
	Ends []EpochEnd
}

// EpochEnd says that a log has no record of Epoch, or of an earlier one, from End on.
type EpochEnd struct {
	Epoch model.LeaderEpoch
	End   model.Offset
}

// Result is the answer for one partition. Its Key is set even if there is an error.
type Result struct {
	State
	// Waiting is only from Describe: the number of records that wait for another delivery, or are in it.
	Waiting int64
	// Recent is only from Describe too: where Start plus Complete stood in the last minutes.
	Recent model.RecentOffset
	// CommitInterval is the usual time between the moves of a committed offset. It is 0 for a share group.
	CommitInterval time.Duration
	// HasRecent is false if nothing may be concluded from Recent: a mirror moves the offset, for example, and not consumers.
	HasRecent bool
	Err       *kerr.Error
}
