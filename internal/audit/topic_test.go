package audit

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

func ledBy(t *testing.T, leader model.NodeID) *meta.Image {
	t.Helper()
	id, nodes := model.TopicID{1}, []model.NodeID{leader}
	image, err := meta.Build(&meta.VersionRecord{Version: meta.Version3}, &meta.TopicRecord{ID: id, Name: TopicName},
		&meta.PartitionRecord{Topic: id, Partition: meta.Partition{Replicas: nodes, ISR: nodes, Leader: leader}})
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func TestTheTopicNeedsItsVersion(t *testing.T) {
	s := TopicSink{Image: func() *meta.Image { return &meta.Image{Version: meta.Version2} }}
	if err := s.Write(t.Context(), [][]byte{{'a'}}); err == nil || !strings.Contains(err.Error(), "--feature metadata.version=31") {
		t.Error(err)
	}
}

func TestALeaderThatHangsIsLeftWhenItIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		image, news := &meta.Image{Version: meta.Version3}, make(chan *meta.Image)
		s := TopicSink{
			Image: func() *meta.Image { return image },
			AwaitImage: func(_ context.Context, until func(*meta.Image) bool) (*meta.Image, error) {
				for {
					if next := <-news; until(next) {
						return next, nil
					}
				}
			},
			Create: func(context.Context) error {
				image = ledBy(t, 1)
				return nil
			},
			Append: func(ctx context.Context, leader model.NodeID, batch record.Batch) error {
				if leader != 1 || batch.Count() != 2 {
					t.Errorf("%d records to node %d", batch.Count(), leader)
				}
				news <- ledBy(t, 1)
				news <- ledBy(t, 2)
				<-ctx.Done()
				return ctx.Err()
			},
		}
		if err := s.Write(t.Context(), [][]byte{{'a'}, {'b'}}); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}
