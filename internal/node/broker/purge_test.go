package broker

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A topic that was deleted while the controller's clock was a year ahead stays for its grace period, not for the year.
func TestADeletionFromTheFutureEndsAfterItsGracePeriod(t *testing.T) {
	now := time.Now()
	deletedAt := func(at time.Time) *meta.Image {
		id := model.UUID{1}
		image, err := meta.Build(
			&meta.TopicRecord{ID: id, Name: "orders"},
			&meta.SoftDeleteTopicRecord{ID: id, Deleted: model.TimestampOf(at), Until: model.TimestampOf(at.Add(time.Hour))},
		)
		require.NoError(t, err)
		return image
	}
	future := make(futureDeletions)
	if topic, _ := future.next(deletedAt(now), now); topic != nil {
		t.Error("a deletion of the present is not left to the controller")
	}
	first := deletedAt(now.AddDate(1, 0, 0))
	for _, step := range []struct {
		image         *meta.Image
		elapsed, want time.Duration
	}{
		{first, 0, time.Hour},
		{first, 59 * time.Minute, time.Minute},
		{first, time.Hour, 0},
		{deletedAt(now.AddDate(1, 0, 1)), time.Hour, time.Hour}, // undeleted, and deleted again
	} {
		if topic, wait := future.next(step.image, now.Add(step.elapsed)); topic == nil || wait != step.want {
			t.Errorf("after %v, %v is purged in %v, want %v", step.elapsed, topic, wait, step.want)
		}
	}
}
