package coordinator

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Log is the log of one shard under one leader epoch. Every method fails with
// ErrNotLeader once that epoch has ended. Append is called by one caller at a
// time, the rest concurrently.
type Log interface {
	// Append appends a batch atomically and returns the new log end offset, or ErrTooLarge if the batch exceeds the
	// topic's limit. It does not wait for the disk, and does not retain the batch. If the producer's previous
	// transaction has lost its marker, an abort marker may be written before the batch.
	Append(batch record.Batch, now model.Timestamp) (end model.Offset, err error)
	// AppendMarker ends a producer's transaction. A late marker, whose transaction has already ended, is not written;
	// end is then the current log end offset.
	AppendMarker(m partition.Marker, now model.Timestamp) (end model.Offset, late bool, err error)
	// WaitCommitted returns once the high watermark has reached end.
	WaitCommitted(ctx context.Context, end model.Offset) error
	// Read returns whole batches from the log, whether committed or not, and at
	// least one unless from is the log's end. The first may begin below from.
	// They are read into the buffer, unless the first is larger.
	Read(from model.Offset, buffer []byte) ([]byte, error)
	// Bounds returns the log start offset and the log end offset.
	Bounds() (start, end model.Offset)
}

// The errors of a request that a coordinator cannot serve. All but ErrTooLarge and ErrProducerFenced are temporary:
// the client retries, here or at another node.
var (
	// ErrNotLeader: another node leads the shard's partition, or will.
	ErrNotLeader = errors.New("the coordinator is on another node")
	// ErrLoading: the shard's log is still being read.
	ErrLoading = errors.New("the coordinator is loading its log")
	// ErrUnavailable: the shard cannot write or read its log at this moment.
	ErrUnavailable = errors.New("the coordinator is not available")
	// ErrTooLarge: the records do not fit into a batch of the topic.
	ErrTooLarge = errors.New("the records are larger than the internal topic's max.message.bytes")
	// ErrProducerFenced: the transaction has ended, or the producer is not the newest of its id.
	ErrProducerFenced = errors.New("the log knows a newer epoch of the producer, or of its coordinator")
)
