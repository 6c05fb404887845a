package balance

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Shortage is a topic whose replication factor is lower than it should be.
type Shortage struct {
	Topic      string
	Partitions int // how many have too few replicas
	// Copies is the lowest number of replicas among the partitions. Wanted is how many each should have, capped at the
	// number of usable brokers.
	Copies, Wanted int
	// Chosen says that the low replication factor was deliberate: the topic was created while more brokers existed.
	// That shows in its being spread over more brokers than it has replicas per partition.
	Chosen bool
}

// Shortages returns the topics that have fewer replicas than factor says, sorted by name. Fixed and moving partitions
// are ignored. An internal topic is never Chosen.
func (c *Cluster) Shortages(factor func(topic string) int, internal func(topic string) bool) []Shortage {
	room := 0
	for i := range c.Brokers {
		if c.Brokers[i].usable() {
			room++
		}
	}
	type spread struct {
		Shortage
		most int
		on   map[model.NodeID]bool
	}
	topics := make(map[string]*spread)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		if p.Fixed || p.Moving {
			continue
		}
		t := topics[p.Name.Topic]
		if t == nil {
			t = &spread{Topic: p.Name.Topic, Copies: len(p.Replicas), Wanted: min(room, factor(p.Name.Topic)),
				on: make(map[model.NodeID]bool)}
			topics[p.Name.Topic] = t
		}
		if len(p.Replicas) < t.Wanted {
			t.Partitions++
		}
		t.Copies, t.most = min(t.Copies, len(p.Replicas)), max(t.most, len(p.Replicas))
		for _, n := range p.Replicas {
			t.on[n] = true
		}
	}
	var short []Shortage
	for _, t := range topics {
		if t.Partitions == 0 {
			continue
		}
		// If the partitions differ in their number of replicas, somebody has started to raise it.
		t.Chosen = t.Copies == t.most && len(t.on) > t.Copies && !internal(t.Topic)
		short = append(short, t.Shortage)
	}
	slices.SortFunc(short, func(a, b Shortage) int { return cmp.Compare(a.Topic, b.Topic) })
	return short
}

// Raise makes the next plan give a topic's partitions the wanted number of replicas.
func (c *Cluster) Raise(s *Shortage) {
	for i := range c.Partitions {
		if p := &c.Partitions[i]; p.Name.Topic == s.Topic {
			p.Copies = s.Wanted
		}
	}
}

// addMissingReplicas adds the replicas that partitions lack.
func (s *search) addMissingReplicas() {
	for i := range s.partitions {
		p := &s.partitions[i]
		for had := len(p.before); len(p.now) < p.Copies && !p.fixed(); {
			to, ok := s.leastLoaded(p)
			if !ok {
				s.remarks = append(s.remarks, lacksRoom(p.Name, len(p.now), p.Copies))
				break
			}
			s.add(p, to, otherFactor(had, p.Copies))
		}
	}
}

// addedLoad returns the load of all replicas that will be added.
func (s *search) addedLoad() (sum load) {
	for i := range s.partitions {
		p := &s.partitions[i]
		for range p.Copies - len(p.now) {
			if l := p.weight(1); !p.fixed() {
				sum.add(&l)
			}
		}
	}
	return sum
}

// leastLoaded returns the broker for another replica: the least loaded one in a rack with the fewest replicas of the
// partition.
func (s *search) leastLoaded(p *candidate) (to int, found bool) {
	clear(s.counted)
	for _, b := range p.now {
		s.counted[s.racks[b]]++
	}
	l, best := p.weight(len(p.now)), choice{}
	for b := range s.brokers {
		if s.fits(p, b) {
			best = best.better(choice{to: b, crowding: s.counted[s.racks[b]], gain: -s.utilization(b, &l), found: true})
		}
	}
	return best.to, best.found
}

// utilization returns how loaded a broker would be with an additional load: the sum over all measures, each as a
// fraction of the even share.
func (s *search) utilization(broker int, l *load) (sum float64) {
	for m := range l {
		if even := s.bands[m].even; even > 0 && l[m] > 0 {
			sum += float64(s.loads[broker][m]+l[m]) / even
		}
	}
	return sum
}

// add adds a replica to a partition, as the last in order of preference.
func (s *search) add(p *candidate, to int, why string) {
	l := p.weight(len(p.now))
	s.loads[to].add(&l)
	p.topic[to]++
	if s.room[to] >= 0 {
		s.room[to] -= p.Bytes
	}
	p.now = append(p.now, to)
	s.note(p, rankReplicas, why)
}
