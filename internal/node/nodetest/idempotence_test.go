package nodetest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// sender is an idempotent producer whose epochs and sequence numbers the test chooses.
type sender struct {
	t  *testing.T
	id model.ProducerID
}

func newSender(t *testing.T, b *brokertest.Broker) sender {
	t.Helper()
	resp := b.Raw(t).Ask(kmsg.NewPtrInitProducerIDRequest()).(*kmsg.InitProducerIDResponse)
	require.NoError(t, kerr.ErrorForCode(resp.ErrorCode))
	return sender{t: t, id: model.ProducerID(resp.ProducerID)}
}

// send sends a batch of ten records and expects an offset, or an error.
func (s sender) send(b *brokertest.Broker, epoch model.ProducerEpoch, sequence model.Sequence, want int64, code *kerr.Error) {
	s.t.Helper()
	builder := record.NewBuilder(record.BuildOptions{
		Producer: &record.Producer{ID: s.id, Epoch: epoch, BaseSequence: sequence},
	})
	now := model.TimestampOf(time.Now()) // a producer whose last record is old is forgotten
	for i := range 10 {
		builder.Append(now, nil, fmt.Append(nil, epoch, sequence, i))
	}
	got := brokertest.ProduceTo(b.Raw(s.t), "t", builder.Build())
	if got.ErrorCode != codeOf(code) || got.BaseOffset != want {
		s.t.Errorf("epoch %d, sequence %d: offset %d, %v; want offset %d, %v",
			epoch, sequence, got.BaseOffset, kerr.ErrorForCode(got.ErrorCode), want, code)
	}
}

// The last five batches of a producer are known, and answered with the offset
// that they have; so they are after a restart (KIP-98).
func TestBatchSentAgainAfterARestartHasItsOldOffset(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	b.Client().CreateTopic("t", 1, 1)
	s := newSender(t, b)
	for i := range model.Sequence(7) {
		s.send(b, 0, 10*i, int64(10*i), nil)
	}
	window := func() {
		t.Helper()
		for i := model.Sequence(2); i < 7; i++ {
			s.send(b, 0, 10*i, int64(10*i), nil)
		}
		s.send(b, 0, 10, -1, kerr.OutOfOrderSequenceNumber) // older than the last five, and with other timestamps
		s.send(b, 0, 80, -1, kerr.OutOfOrderSequenceNumber) // one is missing
	}
	window()
	b.Stop()
	b = brokertest.Start(t, b.Dir)
	window()
	s.send(b, 0, 70, 70, nil)                           // nothing of all that was appended
	s.send(b, 1, 30, -1, kerr.OutOfOrderSequenceNumber) // an epoch begins with 0
	s.send(b, 1, 0, 80, nil)
	s.send(b, 0, 80, -1, kerr.InvalidProducerEpoch)
	b.Stop()
	b = brokertest.Start(t, b.Dir)
	s.send(b, 0, 80, -1, kerr.InvalidProducerEpoch)
	s.send(b, 1, 0, 80, nil)
}

func TestProducerIDsAreNewAfterARestart(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	seen := make(map[model.ProducerID]bool)
	for range 3 {
		for range 3 {
			id := newSender(t, b).id
			if seen[id] {
				t.Fatalf("producer id %d was given out twice", id)
			}
			seen[id] = true
		}
		b.Stop()
		b = brokertest.Start(t, b.Dir)
	}
}

// A client with batches in flight over several restarts: what it sends again,
// without knowing whether it arrived, is there once, in order.
func TestFranzGoProducesOnOverRestarts(t *testing.T) {
	t.Parallel()
	listener := "listeners=PLAINTEXT://127.0.0.1:" + brokertest.FreePort(t)
	b := brokertest.Start(t, t.TempDir(), listener)
	ctx := brokertest.Context(t)
	b.Client().CreateTopic("t", 1, 1)
	producer := b.Client(kgo.DefaultProduceTopic("t"), kgo.MaxBufferedRecords(50), kgo.ProducerLinger(0))
	const records = 3000
	var want []string
	failed := make(chan error, records)
	for i := range records {
		want = append(want, fmt.Sprint(i))
		producer.Produce(ctx, kgo.StringRecord(want[i]), func(_ *kgo.Record, err error) {
			if err != nil {
				failed <- err
			}
		})
		if i%1000 == 500 {
			b.Stop()
			b = brokertest.Start(t, b.Dir, listener)
		}
	}
	require.NoError(t, producer.Flush(ctx))
	select {
	case err := <-failed:
		t.Fatal(err)
	default:
	}
	checkTopic(t, b, want)
}

func checkTopic(t *testing.T, b *brokertest.Broker, want []string) {
	t.Helper()
	ctx := brokertest.Context(t)
	consumer := b.Client(kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if got := consumer.ReadValues(len(want)); !slices.Equal(got, want) {
		t.Errorf("read back %d records that are not the %d produced", len(got), len(want))
	}
	ends, err := consumer.Admin.ListEndOffsets(ctx, "t")
	require.NoError(t, err)
	if end, _ := ends.Lookup("t", 0); end.Offset != int64(len(want)) {
		t.Errorf("the partition ends at %d, %d records were produced", end.Offset, len(want))
	}
}
