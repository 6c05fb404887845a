package audit

import (
	"context"
	"errors"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func ledBy(t *testing.T, leader model.NodeID) *meta.Image {
	t.Helper()
	id, nodes := model.TopicID{1}, []model.NodeID{leader}
	image, err := meta.Build(&meta.VersionRecord{Version: meta.Version3}, &meta.TopicRecord{ID: id, Name: TopicName},
		&meta.PartitionRecord{Topic: id, Replicas: nodes, ISR: nodes, Leader: leader})
	require.NoError(t, err)
	return image
}

func TestTheTopicIsCreatedForTheFirstLines(t *testing.T) {
	image, lost := &meta.Image{Version: meta.Version3}, errors.New("lost")
	s := TopicSink{
		Image: func() *meta.Image { return image },
		Create: func(context.Context) error {
			image = ledBy(t, 1)
			return nil
		},
		Append: func(_ context.Context, topic *meta.Topic, batch record.Batch) error {
			if topic.Name != TopicName || batch.Count() != 2 {
				t.Errorf("%d records to %s", batch.Count(), topic.Name)
			}
			return lost
		},
	}
	if err := s.Write(t.Context(), [][]byte{{'a'}, {'b'}}); !errors.Is(err, lost) {
		t.Error(err)
	}
}
