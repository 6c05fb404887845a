package restore

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// The bucket of b may be a copy, whose original still needs the folder below the other URL.
func TestATakeOverStaysBelowItsURL(t *testing.T) {
	sources := []meta.BucketSource{{ID: "b", URL: "s3://copy"}, {ID: "a", URL: "s3://copy"}, {ID: "kept", URL: "s3://copy"}, {ID: "far", URL: "s3://live"}}
	want := slices.Clone(sources)
	want[0].Owned, want[1].Owned = true, true
	if got := takenOver(sources, []meta.BucketSource{{ID: "a"}, {ID: "far"}}); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}
