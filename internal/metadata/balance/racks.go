package balance

import "slices"

// spreadOverRacks spreads each partition's replicas over as many racks as possible.
func (s *search) spreadOverRacks() {
	if s.rackCount < 2 {
		return
	}
	for i := range s.partitions {
		p := &s.partitions[i]
		for !p.fixed() && s.improveRackSpread(p) {
		}
	}
}

// improveRackSpread moves one replica to a rack that has fewer of them, if there is one. It chooses the move that
// helps most, and prefers followers to the leader.
func (s *search) improveRackSpread(p *candidate) bool {
	best := choice{}
	for place, v := range slices.Backward(p.now) {
		if !s.usable(v) {
			continue
		}
		l := p.weight(place)
		for to := range s.brokers {
			if !s.fits(p, to) {
				continue
			}
			if c := (choice{place: place, to: to, crowding: s.crowding(p, place, to), gain: s.gain(&l, v, to),
				found: true}); c.crowding < 0 {
				best = best.better(c)
			}
		}
	}
	if !best.found {
		return false
	}
	from := p.now[best.place]
	s.replace(p, best.place, best.to, rankRacks, sameRack(&s.brokers[from], &s.brokers[best.to]))
	return true
}

// choice is where one replica could go.
type choice struct {
	found     bool
	place, to int
	crowding  int
	gain      float64
}

// better returns the better of two choices, or the earlier one if they are equal.
func (c choice) better(d choice) choice {
	switch {
	case !d.found, c.found && c.crowding < d.crowding:
		return c
	case !c.found, d.crowding < c.crowding, d.gain > c.gain:
		return d
	}
	return c
}
