package assignor

import "slices"

// racks says which member is near to which partition, that is, in the rack of one of its replicas.
// Racks are numbered from 0, and the members without one count as a rack that is near to nothing.
type racks struct {
	count    int
	ofMember []int
	setOf    []int // by partition: an index of sets
	// sets are the different lists of racks that partitions are near to. A partition that is near
	// to every member prefers none of them, so it has the empty list, which is the first.
	sets [][]int
}

// noRacks has all members in one rack.
func noRacks(l *layout) racks {
	return racks{count: 1, ofMember: make([]int, len(l.Members)), setOf: make([]int, len(l.topicOf)), sets: [][]int{nil}}
}

func newRacks(l *layout) racks {
	r := noRacks(l)
	numbers := map[string]int{}
	for m, member := range l.Members {
		if _, known := numbers[member.Rack]; !known {
			numbers[member.Rack] = len(numbers)
		}
		r.ofMember[m] = numbers[member.Rack]
	}
	r.count = len(numbers)
	delete(numbers, "")

	var sets catalog
	var set []int
	sets.number()
	for t, topic := range l.Topics {
		for i, names := range topic.Racks[:min(len(topic.Racks), topic.Partitions)] {
			set = set[:0]
			for _, name := range names {
				if rack, known := numbers[name]; known && !slices.Contains(set, rack) {
					set = append(set, rack)
				}
			}
			if len(set) == r.count {
				continue
			}
			slices.Sort(set)
			number := sets.number(set...)
			if number == len(r.sets) {
				r.sets = append(r.sets, slices.Clone(set))
			}
			r.setOf[l.first[t]+i] = number
		}
	}
	if len(r.sets) == 1 { // racks make no difference
		r.count = 1
		clear(r.ofMember)
	}
	return r
}

func (r racks) near(partition int) []int { return r.sets[r.setOf[partition]] }
