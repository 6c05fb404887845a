package sim

import (
	"math/rand/v2"
	"testing"
)

// Few seeds have only planned work, so this test picks them out.
func TestPlannedWorkLosesNothing(t *testing.T) {
	var total Stats
	for seed, left := uint64(1), seedsOr(12, 300); left > 0; seed++ {
		if !newPlan(rand.New(rand.NewPCG(seed, 1)), false).onlyPlanned || Transactional(seed) || Tiered(seed) {
			continue
		}
		left--
		r := Run(Options{Seed: seed})
		if r.Violation != nil {
			t.Errorf("seed %d breaks %v\n%s", seed, r.Violation, r.Plan)
		}
		total.Add(r.Stats)
	}
	if total.AckedByLeader == 0 || total.CleanStops == 0 || total.CatchUps == 0 || total.Moves == 0 || total.Crashes > 0 {
		t.Errorf("%+v", total)
	}
}
