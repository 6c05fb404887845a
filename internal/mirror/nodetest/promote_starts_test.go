package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The mirror's last checkpoint is from before the deletion, so its fetcher keeps the records.
func TestAPromotionDeletesWhatTheSourceHasDeleted(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	require.NoError(t, f.write(f.source, "orders", 5))
	f.mirror(model.MirrorSpec{})
	require.Until(t, "the mirror has a checkpoint", func() bool { return !f.status().Checkpoint.IsZero() })
	require.NoError(t, f.mirrors.Update(f.ctx, "m", mirrorjob.Update{IntervalMs: &seldom.IntervalMs}, nil))
	var below kadm.Offsets
	below.AddOffset("orders", 0, 4, -1)
	_, err := f.from.Admin.DeleteRecords(f.ctx, below)
	require.NoError(t, err)

	_, err = f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	starts, err := f.to.Admin.ListStartOffsets(f.ctx, "orders")
	require.NoError(t, err)
	require.Equal(t, starts["orders"][0].Offset, 4)
}
