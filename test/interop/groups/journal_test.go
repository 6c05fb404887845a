package groups

import (
	"fmt"
	"strings"
	"testing"
)

// Each journal arrives a byte at a time, as if every look fell into a write.
func TestJournalFindsEachBrokenRule(t *testing.T) {
	f := func(lines, want string) {
		t.Helper()
		j := newJournal()
		j.gone["dead"] = true
		var err error
		for rest := strings.ReplaceAll(lines, "; ", "\n") + "\n"; rest != "" && err == nil; rest = rest[1:] {
			err = j.read(strings.NewReader(rest[:1]), func(string) {})
		}
		if got := fmt.Sprint(j.repeated, " ", err); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	f("a assigned p; a read p 0; a revoked p; b assigned p; b read p 1", "0 <nil>")
	f("dead assigned p; dead read p 0; b assigned p; dead lost p; b read p 0; dead failed", "1 <nil>")
	f("a assigned p; b assigned p", "0 b assigned p: a still owns it")
	f("a assigned p; b read p 0", `0 b read p 0: the owner is "a"`)
	f("a assigned p; a read p 0; a read p 2", "0 a read p 2: nobody has read offset 1")
	f("a release p 0; b delivered p 0 2; b accept p 0; a delivered p 0 3", "0 a delivered p 0 3: it was acknowledged before")
	f("a failed fenced", "0 a failed fenced: the member has ended")
}
