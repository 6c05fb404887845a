package relay

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

type networkFunc func(context.Context, model.NodeID) ([]byte, error)

func (f networkFunc) Request(ctx context.Context, to model.NodeID, _ peer.Kind, _ []byte) ([]byte, error) {
	return f(ctx, to)
}

func ledBy(t *testing.T, leader model.NodeID) *meta.Image {
	t.Helper()
	id, nodes := model.TopicID{1}, []model.NodeID{leader}
	image, err := meta.Build(&meta.VersionRecord{Version: meta.Version3}, &meta.TopicRecord{ID: id, Name: "t"},
		&meta.PartitionRecord{Topic: id, Replicas: nodes, ISR: nodes, Leader: leader})
	require.NoError(t, err)
	return image
}

func TestALeaderThatHangsIsLeftWhenItIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		news := make(chan *meta.Image)
		r := Relay{
			AwaitImage: func(_ context.Context, until func(*meta.Image) bool) (*meta.Image, error) {
				for {
					if next := <-news; until(next) {
						return next, nil
					}
				}
			},
			Network: networkFunc(func(ctx context.Context, _ model.NodeID) ([]byte, error) {
				news <- ledBy(t, 1)
				news <- ledBy(t, 2)
				<-ctx.Done()
				return nil, ctx.Err()
			}),
		}
		if err := r.Append(t.Context(), TargetIn(ledBy(t, 1), model.TopicID{1}, 0), nil); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// Node 1 answers, node 2 says too little, node 3 is gone, and the last partition has no leader.
func TestBoundsAreUnknownWhereNoLeaderAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := model.RecentOffset{Moved: 9, Before: [3]model.Offset{2, 1, 0}}
		r := Relay{Network: networkFunc(func(_ context.Context, to model.NodeID) ([]byte, error) {
			switch to {
			case 5:
				return AppendRecent(codec.Value().Int64(1).Int64(2).Int64(1).Int64(7).Int8(0).Int8(1).Int64(1), recent), nil
			case 4: // release 0.6
				return codec.Value().Int64(1).Int64(2).Int64(1).Int64(7).Int8(1), nil
			case 1: // an older node
				return codec.Value().Int64(1).Int64(2).Int64(1).Int64(7).Int64(3).Int64(4).Int64(0).Int64(-1), nil
			case 2:
				return codec.Value().Int64(1), nil
			default:
				return nil, peer.ErrNotSent
			}
		})}
		var asked []Position
		for _, leader := range []model.NodeID{1, 2, 1, 3, model.NoNode, 4, 5} {
			asked = append(asked, Position{Leader: leader})
		}
		got, unknown := r.Bounds(t.Context(), asked), unknownBounds()
		want := []Bounds{
			{Start: 1, End: 2, Unread: 1, Next: -1, Since: 7}, unknown, {Start: 3, End: 4, Next: -1, Since: -1}, unknown, unknown,
			{Start: 1, End: 2, Unread: 1, Next: -1, Since: 7, Blocked: true}, {Start: 1, End: 2, Unread: 1, Next: 1, Since: 7, Recent: recent},
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// A node without partitions appends nothing, and its answer is never much larger than the question.
func FuzzRequests(f *testing.F) {
	f.Add([]byte(appendTarget(codec.Value(), Target{}).Bytes([]byte("batch"))))
	f.Add([]byte(codec.AppendArray(codec.Value(), []Position{{Partition: -1}}, appendPosition)))
	f.Fuzz(func(t *testing.T, body []byte) {
		r := Relay{Partitions: partition.NewSet(partition.Options{Logger: slog.New(slog.DiscardHandler)})}
		if _, err := r.HandleAppend(t.Context(), body); err == nil {
			t.Error("appended")
		}
		if answer, _ := r.HandleBounds(body); len(answer) > 2*len(body) {
			t.Errorf("%d bytes answer %d", len(answer), len(body))
		}
	})
}

// The metadata of a stopping node ends at once, which must not turn retries into a busy loop.
func TestStoppingNodeStillPausesBetweenAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := Relay{AwaitImage: func(context.Context, func(*meta.Image) bool) (*meta.Image, error) { return nil, errors.New("stopped") }}
		began := time.Now()
		r.AwaitNewerImage(t.Context(), ledBy(t, 1), time.Second)
		if took := time.Since(began); took != time.Second {
			t.Errorf("it took %s", took)
		}
	})
}
