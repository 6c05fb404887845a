package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/vfs"
)

// A new producer's first batch went to the last leader, and its next ones reach the new one. If those
// were taken, the first would be out of order until its delivery.timeout.ms, and records reordered.
func TestNoBatchOvertakesAProducersFirst(t *testing.T) {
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

	f(2, 1, storage.ErrMayOvertake)
	f(2, 2, storage.ErrMayOvertake)
	for sequence := range model.Sequence(3) {
		f(2, sequence, nil)
	}

	// A producer that the log has forgotten goes on with its oldest batch.
	f(3, 51, storage.ErrMayOvertake)
	f(3, 50, storage.ErrMayOvertake)
	f(3, 51, storage.ErrMayOvertake)
	f(3, 50, nil)
	f(3, 51, nil)

	now = time.Now().Add(unsettledFor)
	f(4, 50, nil)
}
