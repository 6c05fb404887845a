package coordinator

import "testing"

func TestStateDiagram(t *testing.T) {
	allowed := map[[2]State]bool{
		{Loading, Active}: true, {Loading, Failed}: true, {Loading, Closed}: true,
		{Active, Failed}: true, {Active, Closed}: true, {Failed, Loading}: true, {Failed, Closed}: true,
	}
	for from := Loading; from <= Closed; from++ {
		for to := Loading; to <= Closed; to++ {
			if got := from.canBecome(to); got != allowed[[2]State{from, to}] {
				t.Errorf("%s to %s: %t", from, to, got)
			}
		}
	}
}
