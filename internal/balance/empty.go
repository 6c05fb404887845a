package balance

import (
	"math"
	"slices"
)

// Vacate returns a plan that only empties the brokers that must keep no replicas.
func Vacate(c *Cluster, o Options) Plan {
	s := newSearch(c, o)
	plan := Plan{Before: s.shares()}
	s.empty()
	plan.After, plan.Remarks = s.shares(), s.remarks
	plan.Moves = slices.DeleteFunc(s.moves(), func(m Move) bool { return slices.Equal(m.From, m.To) })
	return plan
}

// empty moves all replicas off the brokers that must keep none. It chooses the target by how
// well the partition is then spread over racks, and then by load.
func (s *search) empty() {
	for b := range s.brokers {
		if !s.brokers[b].Empty {
			continue
		}
		stay := 0
		for i := range s.partitions {
			if p := &s.partitions[i]; p.on(b) && !s.vacate(p, b) {
				stay++
			}
		}
		if stay > 0 {
			s.remarks = append(s.remarks, staysOn(s.brokers[b].ID, stay))
		}
	}
}

func (s *search) vacate(p *candidate, broker int) bool {
	if p.fixed() {
		return false
	}
	best := choice{}
	for place, b := range p.now {
		if b != broker {
			continue
		}
		l := p.weight(place)
		for to := range s.brokers {
			if s.fits(p, to) {
				gain := s.gain(&l, b, to)
				if s.brokers[to].Heir {
					gain = math.Inf(1)
				}
				best = best.better(choice{place: place, to: to, crowding: s.crowding(p, place, to), gain: gain, found: true})
			}
		}
	}
	if best.found {
		s.replace(p, best.place, best.to, rankEmpty, toBeEmpty(s.brokers[broker].ID))
	}
	return best.found
}
