package quota

import (
	"strings"
	"testing"
)

// An item is its user's letter and a digit, and has a size of 1 unless more follows.
func TestTheUserWhoHoldsTheMostGivesWay(t *testing.T) {
	f := func(items string, excess int, want string) {
		t.Helper()
		dropped := Evict(strings.Fields(items), excess, func(item string) (byte, int) { return item[0], len(item) - 1 })
		if got := strings.Join(dropped, " "); got != want {
			t.Errorf("%d of %s: got %q, want %q", excess, items, got, want)
		}
	}
	f("a1 a2", 0, "")
	f("a1 a2 a3", 2, "a1 a2")
	f("a1 b1 b2 b3", 2, "b1 b2")
	f("a1 b1 b2 b3", 3, "b1 b2 a1")
	f("a1 a2 b1+++", 3, "b1+++")
	f("a1", 5, "a1")
}
