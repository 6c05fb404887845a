package transaction

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Version is the transaction protocol that a client speaks. The numbers are those of Kafka's feature
// transaction.version.
type Version int16

const (
	// Version0 keeps a producer's epoch until the next InitProducerId (KIP-98).
	Version0 Version = 0
	// Version2 bumps the epoch at the end of each transaction, and adds partitions implicitly with Produce
	// (KIP-890).
	Version2 Version = 2
)

// Producer is a producer's id and epoch.
type Producer struct {
	ID    model.ProducerID
	Epoch model.ProducerEpoch
}

// NoProducer is what a client names that has no producer id yet.
func NoProducer() Producer { return Producer{model.NoProducerID, model.NoProducerEpoch} }

// exhausted reports whether the epoch is the last that a client gets. One more is reserved for fencing it.
func (p Producer) exhausted() bool { return p.Epoch >= math.MaxInt16-1 }

// IsFenced reports whether the epoch is the one reserved for fencing, which no client may use.
func (p Producer) IsFenced() bool { return p.Epoch == math.MaxInt16 }

func (p Producer) bumped() Producer { return Producer{p.ID, p.Epoch + 1} }

// txn is a transactional id with its newest transaction. An event makes a changed copy; only the fields at the end
// are changed in place.
type txn struct {
	id       string
	state    State
	producer Producer
	// previousID is the producer id before the current one.
	previousID model.ProducerID
	// nextID is the producer id that the client continues with, while a transaction that has used up the last
	// epoch is ending.
	nextID model.ProducerID
	// version is the producer's transaction version. Once the transaction ends it says whether the epoch was
	// bumped for that, as it is for version 2 and for fencing a producer of any version.
	version Version
	timeout time.Duration
	// partitions are those of the transaction, sorted.
	partitions []model.TopicPartition
	// topics are those of partitions, sorted. A record of Kafka or of release 0.3 lacks them.
	topics  []topicLifetime
	started time.Time // zero: no transaction yet
	updated time.Time

	// lastEpoch is the previous epoch, with which the same client may still retry. It is NoProducerEpoch if that
	// client was fenced, or has begun another transaction.
	lastEpoch model.ProducerEpoch

	// The following fields are not in the log.

	// number numbers the transactions, so that a delayed message is not applied to a later one.
	number int64
	// connection is the newest connection on which partitions were added; 0 if unknown.
	connection int64
	// stale means that the log still has the previous state. See complete.
	stale bool
	// beforeGap means that later records of this id may be lost. See GapRecord.
	beforeGap bool
}

// client returns the id and epoch that the producer continues with: a new id if its transaction has used up the
// last epoch.
func (t *txn) client() Producer {
	if t.nextID != model.NoProducerID {
		return Producer{ID: t.nextID}
	}
	return t.producer
}

// isRetry reports whether p is what the current client had before the last change, whose response it may have
// missed. It is false for a producer that another one has fenced.
func (t *txn) isRetry(p Producer) bool {
	id := t.producer.ID
	if t.producer.Epoch == 0 {
		id = t.previousID
	}
	return t.lastEpoch != model.NoProducerEpoch && p == Producer{id, t.lastEpoch}
}

// hasUsed reports whether id is the previous, current or next producer id.
func (t *txn) hasUsed(id model.ProducerID) bool {
	return id != model.NoProducerID && (id == t.producer.ID || id == t.previousID || id == t.nextID)
}

// changed returns a copy in another state.
func (t *txn) changed(now time.Time, state State) *txn {
	next := *t
	next.state, next.updated, next.stale = state, now, false
	return &next
}

// has reports whether all of these partitions are in the transaction.
func (t *txn) has(partitions []model.TopicPartition) bool {
	for _, p := range partitions {
		if _, found := slices.BinarySearchFunc(t.partitions, p, ComparePartitions); !found {
			return false
		}
	}
	return true
}

// with returns the transaction's partitions and these, sorted.
func (t *txn) with(partitions []model.TopicPartition) []model.TopicPartition {
	all := slices.Concat(t.partitions, partitions)
	slices.SortFunc(all, ComparePartitions)
	return slices.Compact(all)
}

// ComparePartitions orders partitions by topic name and number.
func ComparePartitions(a, b model.TopicPartition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// abort returns the state that aborts the transaction of a producer that may be gone. It bumps the epoch, so that
// the producer's further writes are refused. last is the epoch with which a client may continue.
func (t *txn) abort(now time.Time, last model.ProducerEpoch) *txn {
	next := t.changed(now, PrepareAbort)
	next.producer, next.lastEpoch, next.version = t.producer.bumped(), last, Version2
	return next
}

// complete returns the state after all markers are written. It reaches the log with the id's next record, or after
// staleMax. A coordinator that does not find it there writes the markers again, which is harmless.
func (t *txn) complete(now time.Time) *txn {
	next := t.changed(now, t.state.ended())
	next.partitions, next.topics, next.stale = nil, nil, true
	if t.nextID != model.NoProducerID {
		next.previousID, next.nextID = t.producer.ID, model.NoProducerID
		next.producer = Producer{ID: t.nextID}
	}
	if t.beforeGap {
		next.exhaustEpochs()
	}
	return next
}
