package transaction

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/peer"
)

// imageWith is the metadata with topics of one partition, which nobody leads.
func imageWith(t *testing.T, topics ...string) *meta.Image {
	t.Helper()
	records := []meta.Record{&meta.VersionRecord{Version: meta.Version3}}
	for _, name := range topics {
		id := model.NewUUID()
		records = append(records, &meta.TopicRecord{ID: id, Name: name},
			&meta.PartitionRecord{Topic: id, Partition: meta.Partition{Replicas: []model.NodeID{1}, ISR: []model.NodeID{1}, Leader: model.NoNode}})
	}
	image, err := new(meta.Image).After(records, 1)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// behind is a coordinator whose node has an empty image. The controller has another, unless it does
// not answer.
func behind(t *testing.T, newest *meta.Image, failed error) (c *Coordinator, asked *int) {
	t.Helper()
	asked = new(int)
	own := imageWith(t)
	return &Coordinator{logger: slog.New(slog.DiscardHandler), options: Options{
		Config: DefaultConfig(), Image: func() *meta.Image { return own },
		Newest: func(context.Context) (*meta.Image, error) {
			*asked++
			if failed != nil {
				return own, failed
			}
			return newest, nil
		},
	}}, asked
}

// Goal: only a partition that is deleted needs no marker. One whose creation is news to the
// coordinator keeps its own, also while no controller can say so.
func TestMarkersOfUnknownPartitionsAreKept(t *testing.T) {
	young := model.TopicPartition{Topic: "young"}
	to := []model.TopicPartition{{Topic: "deleted"}, {Topic: "deleted", Partition: 1}, young}
	c, asked := behind(t, imageWith(t, "young"), nil)
	if left := c.send(t.Context(), c.options.Image(), Markers{}, slices.Clone(to)); !slices.Equal(left, []model.TopicPartition{young}) || *asked != 1 {
		t.Errorf("left is %v after %d questions", left, *asked)
	}
	c, _ = behind(t, nil, errors.New("no controller"))
	if left := c.send(t.Context(), c.options.Image(), Markers{}, slices.Clone(to)); !slices.Equal(left, to) {
		t.Errorf("without a controller, left is %v", left)
	}
}

// A producer is not told that its id is unknown, which is final, by a node that has not heard of the
// state topic yet.
func TestUnknownStateTopicIsNotFinal(t *testing.T) {
	c, _ := behind(t, nil, errors.New("no controller"))
	if _, err := c.Admit(t.Context(), Add{ID: "t"}); !errors.Is(err, kerr.CoordinatorNotAvailable) {
		t.Errorf("without a controller: %v", err)
	}
	c, _ = behind(t, imageWith(t), nil)
	if _, err := c.Admit(t.Context(), Add{ID: "t"}); !errors.Is(err, kerr.InvalidProducerIDMapping) {
		t.Errorf("without the topic: %v", err)
	}
	// The topic has fewer partitions than the settings say. Some of these ids would be beyond.
	c, _ = behind(t, imageWith(t, StateTopic), nil)
	for _, id := range []string{"a", "b", "c", "d"} {
		if _, err := c.Admit(t.Context(), Add{ID: id}); !errors.Is(err, kerr.CoordinatorNotAvailable) {
			t.Errorf("%s, whose partition has no leader: %v", id, err)
		}
	}
}

// wire is the other nodes, as what they are asked.
type wire struct{ asked []byte }

func (w *wire) RequestSince(_ context.Context, _ model.Protocol, _ model.NodeID, _ peer.Kind, body []byte) ([]byte, error) {
	w.asked = body
	return encodeAdmission(admission{}), nil
}

// A client of another character set has ids that are no UTF-8. Another node finds them all the same.
func TestIDsReachOtherNodesAsTheyAre(t *testing.T) {
	const id = "m\xfcnchen"
	image := imageWith(t, StateTopic)
	image.Topics.ByName(StateTopic).Partitions[0].Leader = 2
	other := new(wire)
	c := &Coordinator{options: Options{Node: 1, Image: func() *meta.Image { return image }, Network: other}}
	if _, err := c.Admit(t.Context(), Add{ID: id, Producer: Producer{7, 1}}); err != nil {
		t.Fatal(err)
	}
	got, err := decodeAdd(other.asked)
	if err != nil || got.ID != id || got.Producer != (Producer{7, 1}) {
		t.Errorf("it is asked for %q, %v: %v", got.ID, got.Producer, err)
	}
}

// hung is other nodes that do not answer.
type hung struct{}

func (hung) RequestSince(ctx context.Context, _ model.Protocol, _ model.NodeID, _ peer.Kind, _ []byte) ([]byte, error) {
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
		c := &Coordinator{logger: slog.New(slog.DiscardHandler), options: Options{Node: 1, Network: hung{},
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
					t.Error("the election is no news")
				}
				return after, nil
			},
		}}
		began := time.Now()
		left := c.send(t.Context(), before, Markers{}, inTopic("a", 0))
		if took := time.Since(began); len(left) != 1 || took != election {
			t.Errorf("after %s, %v is left", took, left)
		}
	})
}

// A node that stops does not ask for its markers in circles.
func TestNoNewsIsAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Coordinator{options: Options{AwaitImage: func(context.Context, func(*meta.Image) bool) (*meta.Image, error) {
			return nil, errors.New("stopped")
		}}}
		began := time.Now()
		c.awaitNews(t.Context(), imageWith(t), time.Second)
		if took := time.Since(began); took != time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

// Markers are left to a later coordinator, and not to nobody.
func TestMarkersAreLeftToALaterCoordinator(t *testing.T) {
	image := imageWith(t, StateTopic)
	image.Topics.ByName(StateTopic).Partitions[0].LeaderEpoch = 5
	for epoch, want := range map[model.LeaderEpoch]bool{4: true, 5: false} {
		if got := isReplaced(image, 0, epoch); got != want {
			t.Errorf("epoch %d is replaced: %t", epoch, got)
		}
	}
	if isReplaced(imageWith(t), 0, 5) {
		t.Error("the state topic is deleted, and nobody sends the markers")
	}
}
