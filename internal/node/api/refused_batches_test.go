package api

import (
	"math"
	"testing"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

func TestLaterBatchesWaitForARefusedOne(t *testing.T) {
	var r refusedBatches
	to, now := destination{topic: "t"}, model.Timestamp(1_700_000_000_000)
	batch := func(epoch model.ProducerEpoch, sequence model.Sequence) []byte {
		b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 7, Epoch: epoch, BaseSequence: sequence}})
		b.Append(now, nil, nil)
		return b.Build()
	}
	waits := func(epoch model.ProducerEpoch, sequence model.Sequence, want bool) {
		t.Helper()
		if got := r.hasEarlier(to, batch(epoch, sequence), now); got != want {
			t.Errorf("epoch %d, sequence %d waits: %t", epoch, sequence, got)
		}
	}
	r.note(to, batch(0, 5), storage.ErrMessageTooLarge, now) // it does not come again
	waits(0, 6, false)

	r.note(to, batch(0, math.MaxInt32), storage.ErrNoSpace, now)
	r.note(to, batch(0, 1), producers.ErrEarlierBatchMissing, now)
	waits(0, 1, true) // the numbers have wrapped around
	waits(0, math.MaxInt32, false)
	waits(0, math.MaxInt32-1, false)
	waits(1, 1, false)
	if r.hasEarlier(destination{topic: "t", partition: 1}, batch(0, 1), now) {
		t.Error("a batch for another partition waits")
	}
	r.note(to, batch(0, math.MaxInt32), nil, now)
	waits(0, 1, false)

	// A producer may abandon a batch. Refusing later ones does not prolong the wait.
	half := model.Timestamp(partition.ResendWithin.Milliseconds() / 2)
	r.note(to, batch(0, 10), partition.ErrNotEnoughReplicas, now)
	now += half
	waits(0, 11, true)
	r.note(to, batch(0, 11), producers.ErrEarlierBatchMissing, now)
	now += half
	waits(0, 11, false)
	r.note(destination{topic: "u"}, batch(0, 0), partition.ErrNotLeader, now)
	if len(r.mu.oldest) != 1 {
		t.Errorf("remembered are %v", r.mu.oldest)
	}
}

func TestOneUsersRefusedBatchesLeaveRoomForOthers(t *testing.T) {
	batch := func(sequence model.Sequence) []byte {
		b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 1, BaseSequence: sequence}})
		b.Append(0, nil, nil)
		return b.Build()
	}
	const now = model.Timestamp(1_700_000_000_000)
	var r refusedBatches
	first, bobs := batch(0), destination{user: "bob"}
	for p := range int32(refusedMax + 10) {
		r.note(destination{user: "ann", partition: p}, first, partition.ErrNotLeader, now)
	}
	r.note(bobs, first, partition.ErrNotLeader, now)
	if len(r.mu.oldest) != refusedMax+1 || !r.hasEarlier(bobs, batch(1), now) {
		t.Errorf("%d batches are remembered", len(r.mu.oldest))
	}
}
