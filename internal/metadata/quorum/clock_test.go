package quorum

import (
	"testing"
	"testing/synctest"
	"time"
)

// Two nodes with the same grid split the vote in one election of seven.
func TestNodesThatStartTogetherTickApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clocks, began := make([]clock, 20), time.Now()
		for i := range clocks {
			clocks[i].set(1, 0)
		}
		moments := map[time.Duration]bool{}
		for _, c := range clocks {
			moments[(<-c.timer.C).Sub(began)] = true
		}
		if len(moments) < len(clocks)/2 || time.Since(began) > TickInterval {
			t.Errorf("the first ticks of %d nodes come after %v", len(clocks), moments)
		}
	})
}
