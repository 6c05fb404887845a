package txnrecovery

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// kafka writes what Kafka does for the transactional id "id": its records in __transaction_state, and those of partition t-0.
type kafka struct {
	t       testing.TB
	version int16 // the transaction version
	// now is the coordinator's clock; the leader's is ahead by leaderSkew, and records' timestamps by clientSkew.
	now, leaderSkew, clientSkew model.Timestamp
	leaderEpoch                 model.LeaderEpoch
	value                       kmsg.TxnMetadataValue
	states, log                 []record.Batch
	producer                    producers.State
	written                     model.Timestamp // if not 0, the time of the last segment's file
	steps                       int
}

func newKafka(t testing.TB, version int16) *kafka {
	k := &kafka{t: t, version: version, now: 1e12, value: kmsg.NewTxnMetadataValue()}
	k.value.Version, k.value.ProducerID, k.value.TimeoutMillis = min(version, 1), 7, 60_000
	k.producer = producers.State{ProducerID: 7, CoordinatorEpoch: -1, TxnStartOffset: model.NoOffset}
	return k.state(transaction.Empty)
}

// tick lets some milliseconds pass, not always the same.
func (k *kafka) tick() {
	k.steps++
	k.now += model.Timestamp(2 + k.steps*k.steps%23)
}

func plainBatch(offset int, epoch model.LeaderEpoch, at model.Timestamp, key, value []byte) record.Batch {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: model.Offset(offset), LeaderEpoch: epoch})
	b.Append(at, key, value)
	return b.Build()
}

const coordinatorEpoch = 3

func (k *kafka) state(s transaction.State) *kafka {
	k.tick()
	k.value.State, k.value.LastUpdateTimestamp = kmsg.TransactionState(s), int64(k.now)
	k.states = append(k.states, plainBatch(k.steps, coordinatorEpoch, k.now, codec.Key(0, "id"), k.value.AppendTo(nil)))
	return k
}

// begin begins a transaction in partition 0 of a topic.
func (k *kafka) begin(topic string) *kafka {
	k.now += 50
	k.value.StartTimestamp, k.value.ClientTransactionVersion = int64(k.now), k.version
	k.value.Topics = []kmsg.TxnMetadataValueTopic{{Topic: topic, Partitions: []int32{0}}}
	return k.state(transaction.Ongoing)
}

func (k *kafka) write() *kafka {
	k.tick()
	p, offset := &k.producer, model.Offset(len(k.log))
	p.ProducerEpoch, p.LastTimestamp = model.ProducerEpoch(k.value.ProducerEpoch), k.now+k.clientSkew
	if p.TxnStartOffset < 0 {
		p.TxnStartOffset = offset
	}
	b := record.NewBuilder(record.BuildOptions{
		BaseOffset: offset, LeaderEpoch: k.leaderEpoch, Transactional: true, Producer: &record.Producer{ID: 7, Epoch: p.ProducerEpoch},
	})
	b.Append(p.LastTimestamp, nil, []byte("v"))
	k.log = append(k.log, b.Build())
	return k
}

// others adds records of other producers.
func (k *kafka) others(bytes int) *kafka {
	for ; bytes > 0; bytes -= 64 << 10 {
		k.log = append(k.log, plainBatch(len(k.log), k.leaderEpoch, k.now, nil, make([]byte, 64<<10)))
	}
	return k
}

func (k *kafka) prepare(commit bool) *kafka {
	if k.version == 2 {
		k.value.ProducerEpoch++
	}
	if commit {
		return k.state(transaction.PrepareCommit)
	}
	return k.state(transaction.PrepareAbort)
}

// fence is the abort for a new producer, or after a timeout.
func (k *kafka) fence() *kafka {
	k.value.ProducerEpoch++
	return k.state(transaction.PrepareAbort)
}

func (k *kafka) mark() *kafka {
	k.tick()
	m := record.Marker{
		BaseOffset: model.Offset(len(k.log)), LeaderEpoch: k.leaderEpoch, Timestamp: k.now + k.leaderSkew,
		ProducerID: 7, ProducerEpoch: model.ProducerEpoch(k.value.ProducerEpoch), CoordinatorEpoch: coordinatorEpoch,
	}
	if transaction.State(k.value.State).Committed() {
		m.Type = record.ControlCommit
	}
	k.log = append(k.log, record.ControlBatch(m))
	k.producer.TxnStartOffset, k.producer.CoordinatorEpoch = model.NoOffset, coordinatorEpoch
	return k
}

func (k *kafka) complete() *kafka {
	k.value.Topics, k.value.PreviousProducerID = nil, k.value.ProducerID
	if k.value.ProducerEpoch == math.MaxInt16 {
		k.value.ProducerID, k.value.ProducerEpoch = 8, 0
	}
	if transaction.State(k.value.State).Committed() {
		return k.state(transaction.CompleteCommit)
	}
	return k.state(transaction.CompleteAbort)
}

// whole runs transactions that get their markers; every fifth is aborted.
func (k *kafka) whole(n int) *kafka {
	for i := range n {
		k.begin("t").write().prepare(i%5 != 2).mark().complete()
	}
	return k
}

// skipped runs a transaction whose marker is skipped.
func (k *kafka) skipped(commit bool) *kafka { return k.begin("t").write().prepare(commit).complete() }

func (k *kafka) newLeader() *kafka {
	k.leaderEpoch += 2
	return k
}

func (k *kafka) compact() *kafka {
	k.states = k.states[len(k.states)-1:]
	return k
}

func (k *kafka) expire() *kafka {
	k.tick()
	k.states = append(k.states, plainBatch(k.steps, coordinatorEpoch, k.now, codec.Key(0, "id"), nil))
	return k
}

// writeLog writes batches to a directory, in segments of 100.
func writeLog(t testing.TB, fsys vfs.FS, dir string, batches []record.Batch) {
	t.Helper()
	require.NoError(t, fsys.MkdirAll(dir))
	for i := 0; i < len(batches); i += 100 {
		var data, index []byte
		base := batches[i].BaseOffset()
		for _, b := range batches[i:min(i+100, len(batches))] {
			if len(data) > 0 {
				entry := segment.OffsetEntry{Offset: b.LastOffset(), Position: int64(len(data))}.Encode(base)
				index = append(index, entry[:]...)
			}
			data = append(data, b...)
		}
		require.NoError(t, vfs.WriteFile(fsys, fmt.Sprintf("%s/%020d.log", dir, base), data))
		require.NoError(t, vfs.WriteFile(fsys, fmt.Sprintf("%s/%020d.index", dir, base), index))
	}
}

// decide reads the files as adoption does, and passes what it has read through JSON.
func (k *kafka) decide() Decision {
	k.t.Helper()
	fsys := vfs.NewMem()
	writeLog(k.t, fsys, "state", k.states)
	writeLog(k.t, fsys, "t-0", k.log)
	var read, sent struct {
		Open   []OpenTransaction
		States States
	}
	var err error
	read.Open, err = ReadOpen(fsys, "t-0", []producers.State{k.producer})
	require.NoError(k.t, err)
	for i := range read.Open {
		read.Open[i].Written = k.written
	}
	read.States, err = ReadStates(fsys, "state")
	require.NoError(k.t, err)
	encoded, err := json.Marshal(read)
	require.NoError(k.t, err)
	require.NoError(k.t, json.Unmarshal(encoded, &sent))
	return NewIndex([]States{sent.States}).Decide(Partition{model.TopicPartition{Topic: "t"}, k.log[len(k.log)-1].LeaderEpoch(), sent.Open})
}
