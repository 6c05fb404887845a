package point

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Tail describes a tail object, which has pieces of the tails of partitions that one node has led.
type Tail struct {
	// Sequence orders the objects.
	Sequence int64
	Key      string
	Bytes    int64
	// Written is the time of the round that wrote it.
	Written model.Timestamp
	// Small is set if all its pieces are small. They are kept apart from large ones, so that a quiet partition, whose
	// tail is needed for hours, does not keep the records of busy ones with it.
	Small bool
}

// Run says that a part of a tail, up to End, is in the objects with the sequence numbers First to Last (inclusive) whose
// Small is the run's. So a quiet partition needs one run for any number of rounds. A run of large pieces has one object.
type Run struct {
	First, Last int64
	End         model.Offset
	Small       bool
}

func (r *Run) has(t *Tail) bool {
	return r.Small == t.Small && r.First <= t.Sequence && t.Sequence <= r.Last
}

// Extend records that an object continues the tail up to an offset. epoch is that of the offset before it.
func (p *Partition) Extend(t *Tail, end model.Offset, epoch model.LeaderEpoch) {
	p.Epoch = epoch
	if n := len(p.Runs); n > 0 && t.Small && p.Runs[n-1].Small {
		p.Runs[n-1].Last, p.Runs[n-1].End = t.Sequence, end
		return
	}
	p.Runs = append(p.Runs, Run{First: t.Sequence, Last: t.Sequence, End: end, Small: t.Small})
}

// BeginAt moves the start of the tail, and drops the runs that are of no use then.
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

// Selection chooses partitions; nil chooses all.
type Selection func(model.TopicID, model.Partition) bool

// TailsOf returns the objects that the runs of some partitions name, in order.
func (p *Point) TailsOf(want Selection) (needed []Tail) {
	// For each kind of object and each index, the number of runs that begin there, less those that have ended.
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
		small, large = small+steps[true][i], large+steps[false][i]
		if t.Small && small > 0 || !t.Small && large > 0 {
			needed = append(needed, t)
		}
	}
	return needed
}
