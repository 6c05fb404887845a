package restorepoint

import (
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestATakeOverByAnEarlierReleaseGetsItsFence(t *testing.T) {
	for _, c := range []struct {
		takenAt         string
		hasPoints, want bool
	}{{"here", true, true}, {"elsewhere", false, true}, {"elsewhere", true, false}} {
		store := memstore.New()
		if c.hasPoints {
			require.NoError(t, store.Put(t.Context(), point.NewName("source", 1, 1).Key, nil))
		}
		refusal := ConfirmSource(t.Context(), store, "here", "own", meta.BucketSource{ID: "source", URL: c.takenAt, Owned: true})
		_, fenced, err := tiering.Owners(t.Context(), store, "source")
		require.NoError(t, err)
		if fenced != c.want || (refusal == nil) != c.want {
			t.Errorf("%+v: fenced is %v, with %v", c, fenced, refusal)
		}
	}
}
