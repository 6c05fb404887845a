package sharestate

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// world is two coordinators, their network and their metadata. Node 1 leads the only partition of the state topic.
type world struct {
	t             *testing.T
	log           coordinatortest.Log
	leader, other *Coordinator
	image, newest atomic.Pointer[meta.Image]
}

func (w *world) Request(ctx context.Context, _ model.NodeID, _ peer.Kind, body []byte) ([]byte, error) {
	return w.leader.Handle(ctx, body)
}

// imageWith has the state topic, and the topics of some keys.
func (w *world) imageWith(internal bool, keys ...Key) *meta.Image {
	id, nodes := model.TopicID{99}, []model.NodeID{1}
	records := []meta.Record{
		&meta.VersionRecord{Version: meta.Version3}, &meta.TopicRecord{ID: id, Name: Topic, Internal: internal},
		&meta.PartitionRecord{Topic: id, Replicas: nodes, ISR: nodes, Leader: 1},
	}
	for _, k := range keys {
		records = append(records, &meta.TopicRecord{ID: k.Topic, Name: k.Topic.String()})
	}
	image, err := meta.Build(records...)
	require.NoError(w.t, err)
	return image
}

func (w *world) start(node model.NodeID) *Coordinator {
	c := New(Options{
		Relay: &relay.Relay{
			Node: node, Network: w, Image: w.image.Load,
			Newest: func(context.Context) (*meta.Image, error) { return w.newest.Load(), nil },
			AwaitImage: func(ctx context.Context, _ func(*meta.Image) bool) (*meta.Image, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			},
		},
		Open:   func(model.Partition, model.LeaderEpoch) (coordinator.Log, error) { return &w.log, nil },
		Logger: slog.New(slog.DiscardHandler),
	})
	go c.Run(w.t.Context())
	return c
}

func inWorld(t *testing.T, internal bool, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.image.Store(w.imageWith(internal))
		w.newest.Store(w.imageWith(internal, keyOf(0), keyOf(2), keyOf(4)))
		w.leader, w.other = w.start(1), w.start(2)
		test(t, w)
	})
}

func TestRequestsWaitForACoordinator(t *testing.T) {
	inWorld(t, true, func(t *testing.T, w *world) {
		time.AfterFunc(time.Minute, func() { w.leader.Elected(0, 0) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got := w.other.Write(ctx, "g", []State{{Key: keyOf(1)}}); got[0].Err != kerr.CoordinatorNotAvailable || got[0].Key != keyOf(1) {
			t.Errorf("before the election: %v", got)
		}
		require.NoError(t, w.other.Initialize(t.Context(), "g", []Key{keyOf(0), keyOf(1)}))
		if err := w.other.DeleteGroup(ctx, "g"); err == nil {
			t.Error("a request was carried out that nobody waited for")
		}
		got := w.other.Write(t.Context(), "g", []State{{Key: keyOf(0), StateEpoch: 1}, {Key: keyOf(1), StateEpoch: 1}})
		if got[0].Err != nil || got[1].Err != nil || len(w.log.Batches()) != 2 {
			t.Errorf("%v in %d appends", got, len(w.log.Batches()))
		}
	})
}

// The node's own image lags, and has none of the three topics.
func TestOnlyTheStateOfDeletedTopicsGoes(t *testing.T) {
	inWorld(t, true, func(t *testing.T, w *world) {
		left := func(want int) {
			t.Helper()
			synctest.Wait()
			if got, err := w.leader.Describe(t.Context(), "g"); len(got) != want || got[0].Key != keyOf(0) {
				t.Fatalf("%v, %v", got, err)
			}
		}
		w.leader.Elected(0, 0)
		w.leader.Initialize(t.Context(), "g", []Key{keyOf(0), keyOf(2), keyOf(4)})
		left(3)
		w.newest.Store(w.imageWith(true, keyOf(0)))
		w.leader.TopicsDeleted([]*meta.Topic{{ID: keyOf(4).Topic}})
		left(2)
		w.leader.Elected(0, 1)
		left(1)
	})
}

func TestAUsersTopicOfTheSameNameIsLeftAlone(t *testing.T) {
	inWorld(t, false, func(t *testing.T, w *world) {
		w.leader.Elected(0, 0)
		if err := w.leader.Initialize(t.Context(), "g", []Key{keyOf(0)}); !errors.Is(err, errNameTaken) ||
			coordinator.CodeOf(err) != kerr.CoordinatorNotAvailable {
			t.Error(err)
		}
		if err := w.other.DeleteGroup(t.Context(), "g"); err != nil || len(w.log.Batches()) > 0 {
			t.Errorf("%v, %d appends", err, len(w.log.Batches()))
		}
	})
}
