package txnrecovery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// States is the recent history of one partition of __transaction_state.
type States struct {
	IDs []History `json:",omitempty"`
}

// History lists the latest transactions of a transactional id, oldest first and without gaps.
type History struct {
	ID           string
	Transactions []Transaction
}

// Transaction summarizes the state records of one transaction in __transaction_state: Ongoing, then PrepareCommit or
// PrepareAbort (the decision), then CompleteCommit or CompleteAbort. Its times are by the coordinator's clock. The
// field names are stored and sent as JSON.
type Transaction struct {
	Producer model.ProducerID
	// Epoch is the producer epoch of the transaction's data, and MarkerEpoch that of its markers. MarkerEpoch is
	// Epoch+1 if ending the transaction has bumped the epoch.
	Epoch, MarkerEpoch model.ProducerEpoch
	State              transaction.State
	// Partitions lists the transaction's partitions by topic. It is nil, for unknown, if compaction has left only the
	// Complete record, which names no partitions.
	Partitions map[string][]int32
	// First is set if it is certain that no earlier transaction had this producer id and epoch.
	First bool `json:",omitempty"`
	// Compacted is set if compaction has removed the transaction's Ongoing records.
	Compacted bool `json:",omitempty"`
	// Started, Decided and Completed are the times of the transaction's start, its Prepare record and its Complete
	// record. Kafka writes the markers between Decided and Completed.
	Started, Decided, Completed model.Timestamp
	// DecidedIn and CompletedIn are the coordinator epochs of the Prepare and Complete records.
	DecidedIn, CompletedIn int32
}

const (
	// historyMax is how many transactions of one id are kept.
	historyMax = 32
	// statesBytesMax limits the JSON size of the complete transactions in States. The oldest are dropped first, because
	// a shutdown affects only the newest. Ongoing and prepared transactions are always kept.
	statesBytesMax = 512 << 10
)

func (t *Transaction) complete() bool {
	return t.State == transaction.CompleteCommit || t.State == transaction.CompleteAbort
}

// mayInclude reports whether the transaction includes p, or has unknown partitions.
func (t *Transaction) mayInclude(p model.TopicPartition) bool {
	return t.Partitions == nil || slices.Contains(t.Partitions[p.Topic], int32(p.Partition))
}

// encodedSize estimates the transaction's size as JSON, from above.
func (t *Transaction) encodedSize() int {
	n := 280
	for topic, numbers := range t.Partitions {
		n += len(topic) + 6 + 7*len(numbers)
	}
	return n
}

// ReadStates reads the whole replica of __transaction_state in dir, and returns its recent transactions. Like the
// coordinator, it skips unreadable records; Check reports those.
func ReadStates(fsys vfs.FS, dir string) (States, error) {
	ids := make(histories)
	err := eachRecord(fsys, dir, func(b record.Batch, r record.Record) error {
		id, v, err := readState(r.Key, r.Value)
		if err == nil && v != nil {
			ids.of(id).add(v, int32(b.LeaderEpoch()), r.Timestamp)
		}
		return nil
	})
	if err != nil {
		return States{}, err
	}
	return ids.newest(statesBytesMax), nil
}

// histories maps a transactional id to its history. The tombstone of an expired id does not remove the history.
type histories map[string]*history

// history accumulates the transactions of one transactional id while ReadStates reads the log.
type history struct {
	transactions []Transaction
	// freshProducer is the producer id and epoch of the last Empty record, until a transaction follows that record.
	freshProducer transaction.Producer
}

func (ids histories) of(id string) *history {
	if ids[id] == nil {
		ids[id] = &history{freshProducer: transaction.NoProducer()}
	}
	return ids[id]
}

var errNoID = errors.New("the key is not that of a transactional id")

// readState decodes a record of __transaction_state. The value is nil for a tombstone.
func readState(key, value []byte) (id string, _ *kmsg.TxnMetadataValue, _ error) {
	kind, r := codec.ReadKey(key)
	id = r.KeyText()
	switch {
	case kind != 0:
		return "", nil, errNoID
	case r.Err() != nil || value == nil:
		return id, nil, r.Err()
	}
	v, err := transaction.ReadValue(value)
	if err != nil {
		return id, nil, fmt.Errorf("transactional id %q: %w", id, err)
	}
	return id, &v, nil
}

// add applies the transactional id's next state record. epoch is the coordinator epoch in which the record was written,
// and appended is the record's timestamp.
func (h *history) add(v *kmsg.TxnMetadataValue, epoch int32, appended model.Timestamp) {
	state := transaction.State(v.State)
	producer := transaction.Producer{ID: model.ProducerID(v.ProducerID), Epoch: model.ProducerEpoch(v.ProducerEpoch)}
	if state == transaction.Empty {
		h.freshProducer = producer
		return
	}
	if h.startsTransaction(v) {
		n := len(h.transactions)
		h.transactions = append(h.transactions[max(n+1-historyMax, 0):], h.begin(v, producer))
	}
	t := &h.transactions[len(h.transactions)-1]
	t.State = state
	if t.complete() {
		// v.LastUpdateTimestamp is of no use here: Kafka sets it before it sends the markers.
		t.Completed = max(appended, t.Decided)
		t.CompletedIn = epoch
		return
	}
	t.Partitions = make(map[string][]int32, len(v.Topics))
	for _, topic := range v.Topics {
		t.Partitions[topic.Topic] = append(t.Partitions[topic.Topic], topic.Partitions...)
	}
	t.MarkerEpoch = producer.Epoch
	t.Decided = model.Timestamp(v.LastUpdateTimestamp)
	t.DecidedIn = epoch
}

// startsTransaction reports whether the state record v belongs to a new transaction, and not to the last one in h.
func (h *history) startsTransaction(v *kmsg.TxnMetadataValue) bool {
	if len(h.transactions) == 0 {
		return true
	}
	last := &h.transactions[len(h.transactions)-1]
	hasNewStart := transaction.State(v.State) == transaction.Ongoing && last.Started != model.Timestamp(v.StartTimestamp)
	return last.complete() || hasNewStart
}

// begin creates a Transaction from v, the first of its state records that is still in the log.
func (h *history) begin(v *kmsg.TxnMetadataValue, producer transaction.Producer) Transaction {
	t := Transaction{
		Producer: producer.ID, Epoch: producer.Epoch, MarkerEpoch: producer.Epoch, First: h.freshProducer == producer,
		Compacted: transaction.State(v.State) != transaction.Ongoing,
		Started:   model.Timestamp(v.StartTimestamp), Decided: model.Timestamp(v.LastUpdateTimestamp),
	}
	h.freshProducer = transaction.NoProducer()
	if transaction.Version(v.ClientTransactionVersion) < transaction.Version2 {
		return t
	}
	// From transaction version 2 on, every decision bumps the producer epoch. If v is a Prepare or Complete record, the
	// data was therefore written in the epoch before v's.
	t.First = true
	switch {
	case !t.Compacted:
	case producer.Epoch > 0:
		t.Epoch--
	default: // the bump has exhausted the epochs, and v has a new producer id
		t.Producer = model.ProducerID(v.PreviousProducerID)
		t.Epoch = math.MaxInt16 - 1
		t.MarkerEpoch = math.MaxInt16
	}
	return t
}

// newest returns all ongoing and prepared transactions, and as many of the newest complete ones as fit into bytesMax.
func (ids histories) newest(bytesMax int) (s States) {
	type entry struct {
		completed model.Timestamp
		bytes     int
	}
	var all []entry
	for id, h := range ids {
		for _, t := range h.transactions {
			if t.complete() {
				all = append(all, entry{t.Completed, t.encodedSize() + len(id)})
			}
		}
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Compare(b.completed, a.completed) })
	dropped := model.Timestamp(math.MinInt64) // transactions that completed at or before this time do not fit
	for _, e := range all {
		bytesMax -= e.bytes
		if bytesMax < 0 {
			dropped = e.completed
			break
		}
	}
	isKept := func(t *Transaction) bool { return !t.complete() || t.Completed > dropped }
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		list := ids[id].transactions
		from := len(list)
		for from > 0 && isKept(&list[from-1]) {
			from--
		}
		if from < len(list) {
			s.IDs = append(s.IDs, History{id, list[from:]})
		}
	}
	return s
}
