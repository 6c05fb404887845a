package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A new producer's first batch went to the previous leader, and its next ones reach the new one. If those were
// accepted, the first would be refused as out of order until delivery.timeout.ms, and records would be reordered.
func TestNoBatchIsAcceptedBeforeAProducersFirst(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	now := time.Now()
	f := func(producer model.ProducerID, sequence model.Sequence, want error) {
		t.Helper()
		b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: producer, BaseSequence: sequence}})
		b.Append(model.TimestampOf(now), nil, []byte("v"))
		_, err := p.Append(b.Build(), Append{Acks: AcksNone, Epoch: model.NoLeaderEpoch, Now: model.TimestampOf(now)})
		if !errors.Is(err, want) {
			t.Errorf("producer %d, sequence %d: %v, not %v", producer, sequence, err, want)
		}
	}
	f(1, 50, nil) // the first leader has refused nothing
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: model.NoNode})
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self})

	f(2, 1, producers.ErrEarlierBatchMissing)
	f(2, 2, producers.ErrEarlierBatchMissing)
	for sequence := range model.Sequence(3) {
		f(2, sequence, nil)
	}

	// A producer that the log has forgotten goes on with its oldest batch.
	f(3, 51, producers.ErrEarlierBatchMissing)
	f(3, 50, producers.ErrEarlierBatchMissing)
	f(3, 51, producers.ErrEarlierBatchMissing)
	f(3, 50, nil)
	f(3, 51, nil)

	now = time.Now().Add(ResendWithin)
	f(4, 50, nil)
}
