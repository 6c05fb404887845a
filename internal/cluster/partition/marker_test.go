package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func transactional(producer model.ProducerID) []byte {
	b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: producer}, Transactional: true})
	b.Append(model.TimestampOf(time.Now()), nil, []byte("v"))
	return b.Build()
}

// When a duplicate marker is acknowledged, the coordinator considers the transaction ended. So the acknowledgement
// waits until the first marker can no longer be lost.
func TestALateMarkerWaitsForTheFirst(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	now := model.TimestampOf(time.Now())
	_, err := p.Append(transactional(7), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch, Now: now})
	unverified, refused := errors.AsType[*producers.UnverifiedError](err)
	if !refused {
		t.Fatalf("the first batch of a transaction: %v", err)
	}
	if _, err = p.Append(transactional(7), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch, Now: now,
		Verified: producers.Verified{Token: unverified.Token}}); err != nil {
		t.Fatal(err)
	}
	if open := p.OpenTransactions(nil); len(open) != 1 || open[0] != (producers.OpenTxn{Producer: 7, Since: now, CoordinatorEpoch: -1}) {
		t.Errorf("open: %+v", open)
	}
	marker := Marker{Producer: 7, ProducerEpoch: 1, Commit: true, Raised: true, Epoch: p.State().LeaderEpoch}
	var ends [2]Pending
	for i := range ends {
		if ends[i], err = p.AppendMarker(marker, now); err != nil {
			t.Fatal(err)
		}
		if done, err := ends[i].TryWait(); done || err != nil || ends[i].Duplicate != (i > 0) {
			t.Errorf("marker %d: duplicate %t; acknowledged before it is on the disk: %t, %v", i, ends[i].Duplicate, done, err)
		}
	}
	n.startDisk()
	for i := range ends {
		if err := n.wait(&ends[i]); err != nil {
			t.Errorf("marker %d: %v", i, err)
		}
	}
	if o := p.Offsets(); o.End != 2 || o.LastStable != 2 {
		t.Errorf("offsets %+v; want one marker, and all stable", o)
	}
	marker.Epoch++
	if _, err := p.AppendMarker(marker, now); !errors.Is(err, ErrUnknownLeaderEpoch) {
		t.Errorf("a marker for another leader: %v", err)
	}
}

// An operator's marker ends a transaction only if it has not grown since the coordinators were asked about it.
func TestAMarkerEndsOnlyWhatWasSeen(t *testing.T) {
	p := newNode(t, vfs.NewMem()).create(self)
	now := model.TimestampOf(time.Now())
	write := func(sequence model.Sequence) model.Offset {
		t.Helper()
		b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 7, BaseSequence: sequence}, Transactional: true})
		b.Append(now, nil, []byte("v"))
		pending, err := p.Append(b.Build(), Append{Epoch: model.NoLeaderEpoch, Now: now, SkipVerification: true})
		require.NoError(t, err)
		return pending.EndOffset
	}
	ends := func(seen model.Offset, want bool) {
		t.Helper()
		pending, err := p.AppendMarker(Marker{Producer: 7, Seen: seen, Epoch: model.NoLeaderEpoch}, now)
		if err != nil || pending.Duplicate == want {
			t.Errorf("seen up to %d, the marker is written: %t, %v", seen, !pending.Duplicate, err)
		}
	}
	first, second := write(0), write(1)
	ends(first, false)
	ends(second, true)
	ends(second, false)
	write(2)
	ends(second, false)
}
