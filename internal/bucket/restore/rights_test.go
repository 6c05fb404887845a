package restore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A user that comes back may have been deleted since, and a later point without users cannot tell.
func TestUsersAreInDoubtIfOnlyLaterPointsLeaveThemOut(t *testing.T) {
	f := func(restoredLacks, laterLacks, doubted bool) {
		t.Helper()
		q := &sequel{restored: &point.Point{Image: new(meta.Image), UsersLeftOut: restoredLacks}}
		account := q.changesIn(&point.Point{Image: new(meta.Image), UsersLeftOut: laterLacks})
		if strings.Contains(fmt.Sprint(account), "unknown which were deleted") != doubted {
			t.Errorf("%t, %t: %v", restoredLacks, laterLacks, account)
		}
	}
	f(false, true, true)
	f(false, false, false)
	f(true, true, false)
}
