package coordinator

import (
	"context"
	"testing"
)

// On a busy machine a shard may find both that it has resigned and that its pause is over. It must
// not load again then: it would panic under its lock, and the node would never stop.
func TestResigningCountsBeforeThePauseEnds(t *testing.T) {
	var s shard[Machine]
	s.elected, s.resign = context.WithCancel(t.Context())
	s.resign()
	for range 100 { // select chooses at random
		if s.sleep(0) {
			t.Fatal("a shard that has resigned goes on")
		}
	}
}
