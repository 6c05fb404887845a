package nodetest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (f *followed) promote(q mirrorjob.Promote) (*mirrorjob.PromoteResult, error) {
	q.IdleMs = 20
	return f.mirrors.Promote(f.ctx, "m", q)
}

// seldom is the spec of a mirror whose loops run only once, so that a promotion has to copy the rest.
var seldom = model.MirrorSpec{IntervalMs: 3_600_000}

func TestAPromotionCopiesTheLastRecordsAndCommits(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.from.CreateTopic("other", 1, 1)
	f.mirror(seldom)
	require.NoError(t, f.write(f.source, "orders", 5))
	f.commit(f.from.Admin, "g", 0, 4)
	f.from.CreateTopic("late", 1, 1, "max.message.bytes=5000")

	r, err := f.promote(mirrorjob.Promote{Topics: []string{"orders"}})
	require.NoError(t, err)
	if len(r.Topics) != 1 || !slices.Equal(r.Topics[0].Ends, []model.Offset{5, 0}) || r.Following != 2 || !slices.Equal(r.Groups, []string{"g"}) {
		t.Fatalf("the result is %+v", r)
	}
	require.Equal(t, f.committed("g", 0), 4)
	require.NoError(t, f.write(f.target, "orders", 1))

	for range 2 {
		r, err = f.promote(mirrorjob.Promote{Fence: true})
		require.NoError(t, err)
		require.Equal(t, len(r.Topics), 3)
		if err := f.write(f.source, "late", 1); !errors.Is(err, kerr.MessageTooLarge) {
			t.Fatalf("a write to the fenced source: %v", err)
		}
		require.NoError(t, f.write(f.target, "late", 1))
	}
	require.Equal(t, r.Fences[0], mirrorjob.Fence{Topic: "late", Setting: true, Previous: "5000"})
	require.NoError(t, f.mirrors.Delete(f.ctx, "m", mirrorjob.Delete{}))
}

func TestAPromotionGoesBackWhileATransactionIsOpen(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.mirror(model.MirrorSpec{})
	producer := f.source.Client(kgo.TransactionalID("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, producer.BeginTransaction())
	producer.Send(&kgo.Record{Topic: "orders"})

	brief := mirrorjob.Promote{Fence: true, TimeoutMs: 500}
	require.Until(f.t, "a promotion has got as far as the transaction", func() bool {
		_, err := f.promote(brief)
		brief.TimeoutMs *= 2 // a busy machine needs longer to get there
		if err == nil {
			t.Fatal("promoted with an open transaction")
		}
		return strings.Contains(err.Error(), "open transaction")
	})
	require.Equal(t, f.topic("orders").Mirror.Phase, model.MirrorFollowing)
	require.Equal(t, settingOfTopic(f.source, "orders", "max.message.bytes"), "")

	done := make(chan error, 1)
	go func() {
		_, err := f.promote(mirrorjob.Promote{Fence: true})
		done <- err
	}()
	require.Until(f.t, "the source is fenced", func() bool {
		return settingOfTopic(f.source, "orders", "max.message.bytes") != ""
	})
	require.NoError(t, producer.EndTransaction(f.ctx, kgo.TryCommit))
	require.NoError(t, <-done)
	require.Equal(t, f.topic("orders").MirroredOf(0).End, 2)
	require.Equal(t, settingOfTopic(f.target, "orders", "max.message.bytes"), "")
}

func TestWritesAtTheSourceAfterAPromotionAreReported(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.mirror(model.MirrorSpec{})
	_, err := f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	require.NoError(t, f.write(f.source, "orders", 3))
	require.Until(f.t, "the status has them", func() bool {
		return mirrorjob.Summarize(f.status().Topics...).WrittenAtSource == 3
	})
}

func TestAGroupMovesBeforeItsTopics(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.mirror(seldom)
	require.NoError(t, f.write(f.source, "orders", 5))
	f.commit(f.from.Admin, "g", 0, 4)
	for range 2 {
		_, err := f.promote(mirrorjob.Promote{Groups: []string{"g"}})
		require.NoError(t, err)
		require.Equal(t, f.committed("g", 0), 4)
	}
	f.commit(f.from.Admin, "g", 0, 1)
	require.Equal(t, f.topic("orders").Mirror.Phase, model.MirrorFollowing)
	for _, q := range []mirrorjob.Promote{{Groups: []string{"nobody"}}, {Topics: []string{"nothing"}}, {Groups: []string{"g"}, Fence: true}} {
		if _, err := f.promote(q); err == nil {
			t.Errorf("%+v is accepted", q)
		}
	}
	require.Equal(t, strings.Join(f.exceptions(mirrorjob.Promote{}), ","), "group:g") // it has gone on at the source
	_, err := f.promote(mirrorjob.Promote{Groups: []string{"g"}, Accept: loss.Consent{"group:g"}})
	require.NoError(t, err)
	_, err = f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	require.Equal(t, f.committed("g", 0), 4)
}
