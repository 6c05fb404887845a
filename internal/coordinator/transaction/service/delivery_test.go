package service

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// imageWith is the metadata with topics of one partition, which nobody leads.
func imageWith(t *testing.T, topics ...string) *meta.Image {
	t.Helper()
	records := []meta.Record{&meta.VersionRecord{Version: meta.Version3}}
	for _, name := range topics {
		id := model.NewUUID()
		records = append(records, &meta.TopicRecord{ID: id, Name: name},
			&meta.PartitionRecord{
				Topic: id, Replicas: []model.NodeID{1}, ISR: []model.NodeID{1}, Leader: model.NoNode,
			})
	}
	image, err := new(meta.Image).After(records, 1)
	require.NoError(t, err)
	return image
}

// laggingCoordinator returns a coordinator whose node has no topics in its metadata. Asking the controller returns newest,
// or fails with failed.
func laggingCoordinator(t *testing.T, newest *meta.Image, failed error) (c *Coordinator, asked *int) {
	t.Helper()
	asked = new(int)
	own := imageWith(t)
	return &Coordinator{logger: slog.New(slog.DiscardHandler), relay: &relay.Relay{
		Image: func() *meta.Image { return own },
		Newest: func(context.Context) (*meta.Image, error) {
			*asked++
			if failed != nil {
				return own, failed
			}
			return newest, nil
		},
	}}, asked
}

// Only a deleted partition needs no marker. A partition that the coordinator has not heard of yet keeps its marker
// pending, also while no controller answers.
func TestMarkersOfUnknownPartitionsAreKept(t *testing.T) {
	young := model.TopicPartition{Topic: "young"}
	to := []model.TopicPartition{{Topic: "deleted"}, {Topic: "deleted", Partition: 1}, young}
	c, asked := laggingCoordinator(t, imageWith(t, "young"), nil)
	if left := c.send(t.Context(), c.relay.Image(), transaction.Markers{}, slices.Clone(to)); !slices.Equal(left,
		[]model.TopicPartition{young}) || *asked != 1 {
		t.Errorf("%v remain after %d requests to the controller", left, *asked)
	}
	c, _ = laggingCoordinator(t, nil, errors.New("no controller"))
	if left := c.send(t.Context(), c.relay.Image(), transaction.Markers{}, slices.Clone(to)); !slices.Equal(left, to) {
		t.Errorf("without a controller, %v remain", left)
	}
}

// INVALID_PRODUCER_ID_MAPPING is fatal to a producer. A node that merely has not heard of the state topic yet must not
// return it.
func TestUnknownStateTopicIsNotFinal(t *testing.T) {
	c, _ := laggingCoordinator(t, nil, errors.New("no controller"))
	if _, err := c.AddAtCoordinator(t.Context(), transaction.Add{ID: "t"}); !errors.Is(err, kerr.CoordinatorNotAvailable) {
		t.Errorf("without a controller: %v", err)
	}
	c, _ = laggingCoordinator(t, imageWith(t), nil)
	if _, err := c.AddAtCoordinator(t.Context(), transaction.Add{ID: "t"}); !errors.Is(err, kerr.InvalidProducerIDMapping) {
		t.Errorf("without the topic: %v", err)
	}
	// The topic has fewer partitions than the settings say. Some of these ids would be beyond.
	c, _ = laggingCoordinator(t, imageWith(t, transaction.StateTopic), nil)
	for _, id := range []string{"a", "b", "c", "d"} {
		if _, err := c.AddAtCoordinator(t.Context(), transaction.Add{ID: id}); !errors.Is(err, kerr.CoordinatorNotAvailable) {
			t.Errorf("%s, whose partition has no leader: %v", id, err)
		}
	}
}

// recordingNetwork records the last request to another node.
type recordingNetwork struct{ asked []byte }

func (w *recordingNetwork) Request(_ context.Context, _ model.NodeID, _ peer.Kind, body []byte) ([]byte, error) {
	w.asked = body
	return encodeAddResponse(addResponse{}), nil
}

// Transactional ids that are not valid UTF-8 are forwarded unchanged.
func TestIDsReachOtherNodesAsTheyAre(t *testing.T) {
	const id = "m\xfcnchen"
	image := imageWith(t, transaction.StateTopic)
	image.Topics.ByName(transaction.StateTopic).Partitions[0].Leader = 2
	other := new(recordingNetwork)
	c := &Coordinator{relay: &relay.Relay{Node: 1, Image: func() *meta.Image { return image }, Network: other}}
	if _, err := c.AddAtCoordinator(t.Context(), transaction.Add{ID: id, Producer: transaction.Producer{ID: 7, Epoch: 1}}); err != nil {
		t.Fatal(err)
	}
	got, err := decodeAdd(other.asked)
	if err != nil || got.ID != id || got.Producer != (transaction.Producer{ID: 7, Epoch: 1}) {
		t.Errorf("it is asked for %q, %v: %v", got.ID, got.Producer, err)
	}
}

// silentNetwork never answers.
type silentNetwork struct{}

func (silentNetwork) Request(ctx context.Context, _ model.NodeID, _ peer.Kind, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// Goal: markers go to a partition's next leader as soon as there is one, although the last one still
// has the request.
func TestMarkersDoNotWaitForALeaderThatWasReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const election = 2 * time.Second
		before, after := imageWith(t, "a"), imageWith(t, "a")
		before.Topics.ByName("a").Partitions[0].Leader = 2
		after.Topics.ByName("a").Partitions[0].LeaderEpoch++
		elected := time.After(election)
		c := &Coordinator{logger: slog.New(slog.DiscardHandler), relay: &relay.Relay{Node: 1, Network: silentNetwork{},
			AwaitImage: func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error) {
				if until(before) {
					return before, nil
				}
				select {
				case <-elected:
				case <-ctx.Done():
					return before, ctx.Err()
				}
				if !until(after) {
					t.Error("the election does not end the wait")
				}
				return after, nil
			},
		}}
		began := time.Now()
		left := c.send(t.Context(), before, transaction.Markers{}, []model.TopicPartition{{Topic: "a"}})
		if took := time.Since(began); len(left) != 1 || took != election {
			t.Errorf("after %s, %v is left", took, left)
		}
	})
}

// A coordinator stops sending markers only if a later coordinator exists to send them.
func TestMarkersAreLeftToALaterCoordinator(t *testing.T) {
	image := imageWith(t, transaction.StateTopic)
	image.Topics.ByName(transaction.StateTopic).Partitions[0].LeaderEpoch = 5
	for epoch, want := range map[model.LeaderEpoch]bool{4: true, 5: false} {
		if got := isReplaced(image, 0, epoch); got != want {
			t.Errorf("epoch %d is replaced: %t", epoch, got)
		}
	}
	if isReplaced(imageWith(t), 0, 5) {
		t.Error("the state topic is deleted, and nobody sends the markers")
	}
}
