package restorepoint

import (
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A mirror creates a purged topic again with the same id. The new copy must not be refilled with the earlier one's records.
func TestAPointFromBeforeACopyHasNoTailForIt(t *testing.T) {
	id, only := model.TopicID{1}, []model.NodeID{1}
	image, _, err := new(meta.Image).Apply([]meta.Record{
		&meta.VersionRecord{Version: meta.Newest},
		&meta.TopicRecord{ID: id, Name: "t"},
		&meta.PartitionRecord{Topic: id, Replicas: only, ISR: only, Leader: 1},
	}, 1)
	require.NoError(t, err)
	p := &point.Point{
		Time: 100, Image: image,
		Partitions: map[model.TopicID][]point.Partition{id: {{Cut: 15, Runs: []point.Run{{End: 15}}}}},
	}
	f := func(mirror *meta.TopicMirror, want model.Offset) {
		t.Helper()
		topic := *image.Topics.ByID(id)
		topic.Mirror = mirror
		if got := storedTail(p, &topic, 0).End; got != want {
			t.Errorf("with %+v the tail ends at %d, want %d", mirror, got, want)
		}
	}
	f(nil, 15)
	f(&meta.TopicMirror{Phase: model.MirrorFollowing, Since: 50}, 15)
	f(&meta.TopicMirror{Phase: model.MirrorFollowing, Since: 150}, 0)
	f(&meta.TopicMirror{Phase: model.MirrorPromoted, Since: 150}, 15)
}
