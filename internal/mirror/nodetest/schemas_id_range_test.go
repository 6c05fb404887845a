package nodetest_test

import (
	"fmt"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (s registrySide) idRange() int {
	page, _ := rest.Get[stored.Page](s.ctx, s.registry, "/chronik/export")
	return page.IDRange
}

// Each new mirror gives the source another seed, whose range is the copy's in one case of two.
func TestACopySkipsIntoAnotherRangeThanItsSource(t *testing.T) {
	east, west := registrySides(t)
	root := startRegistrySide(t)
	west.Mirror("m", east.Broker, model.MirrorSpec{})
	for i := range 16 {
		if i == 8 {
			east.registerAfterGap("a", "A", 0)
			west.awaitSubjects("a")
		}
		east.Mirror(fmt.Sprint("of-root-", i), root.Broker, model.MirrorSpec{NoSchemas: true})
		require.Until(t, "the ranges differ", func() bool { return east.idRange()+west.idRange() == 1+2 })
	}
	west.run(schemasPromotion())
	ours, theirs := west.registerAfterGap("b", "W", 0), east.registerAfterGap("b", "E", 0)
	if max(ours-theirs, theirs-ours) < 1_000_000 {
		t.Errorf("the sides give the ids %d and %d", ours, theirs)
	}
}
