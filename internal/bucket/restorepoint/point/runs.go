package point

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Tail describes a tail object. It holds pieces of the tails of several partitions, uploaded by one node in one round.
type Tail struct {
	// Sequence orders the objects.
	Sequence int64
	Key      string
	Bytes    int64
	// Written is the time of the round that wrote the object.
	Written model.Timestamp
	// Small is set if the object holds only small pieces. Small and large pieces go into separate objects. Otherwise a
	// quiet partition, whose tail is needed for hours, would keep the records of busy partitions from being deleted.
	Small bool
}

// Run locates a contiguous part of a partition's tail. The part starts where the previous run ends, or at
// Partition.From, and ends at End. Its pieces are among the tail objects with sequence numbers in [First, Last] and the
// same value of Small. For large pieces, First equals Last.
//
// For example, a quiet partition with [500, 502) in the small object 7 and [502, 503) in the small object 12 has the
// single run {First: 7, Last: 12, End: 503, Small: true}. So its entry does not grow with the number of rounds.
type Run struct {
	First, Last int64
	End         model.Offset
	Small       bool
}

// Includes reports whether a tail object is of the run.
func (r *Run) Includes(t *Tail) bool {
	return r.Small == t.Small && r.First <= t.Sequence && t.Sequence <= r.Last
}

// Extend records that the object t extends the tail up to end. epoch is the leader epoch of offset end-1.
func (p *Partition) Extend(t *Tail, end model.Offset, epoch model.LeaderEpoch) {
	p.Epoch = epoch
	if n := len(p.Runs); n > 0 && t.Small && p.Runs[n-1].Small {
		p.Runs[n-1].Last = t.Sequence
		p.Runs[n-1].End = end
		return
	}
	p.Runs = append(p.Runs, Run{First: t.Sequence, Last: t.Sequence, End: end, Small: t.Small})
}

// BeginAt sets the start of the tail, and drops the runs that end at or below it. If the start moves backwards, all
// runs are dropped, since they would leave a gap.
func (p *Partition) BeginAt(from model.Offset) {
	if from < p.From {
		p.Runs = nil
	}
	p.From = from
	p.Runs = slices.DeleteFunc(p.Runs, func(r Run) bool { return r.End <= from })
}

// TailIndex returns the index in Tails of the first object whose sequence number is at least the given one.
func (p *Point) TailIndex(sequence int64) int {
	i, _ := slices.BinarySearchFunc(p.Tails, sequence, func(t Tail, s int64) int { return cmp.Compare(t.Sequence, s) })
	return i
}

// Selection is a filter of partitions. A nil Selection selects all.
type Selection func(model.TopicID, model.Partition) bool

// TailsOf returns the tail objects that the selected partitions' runs refer to, by ascending sequence number.
func (p *Point) TailsOf(want Selection) (needed []Tail) {
	// steps has one difference array over p.Tails for small runs, and one for large runs: +1 where a run begins, and -1
	// after its end. The prefix sum at an index is the number of runs that span that object.
	steps := map[bool][]int{false: make([]int, len(p.Tails)+1), true: make([]int, len(p.Tails)+1)}
	for topic, partitions := range p.Partitions {
		for n := range partitions {
			if want != nil && !want(topic, model.Partition(n)) {
				continue
			}
			for _, r := range partitions[n].Runs {
				steps[r.Small][p.TailIndex(r.First)]++
				steps[r.Small][p.TailIndex(r.Last+1)]--
			}
		}
	}
	var small, large int
	for i, t := range p.Tails {
		small += steps[true][i]
		large += steps[false][i]
		runs := large
		if t.Small {
			runs = small
		}
		if runs > 0 {
			needed = append(needed, t)
		}
	}
	return needed
}
