package cut

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// closure computes the smallest set of parts that contains those which the cut must have, and everything that they depend on.
type closure struct {
	*Finder
	taken map[*sequence]int           // how many parts of each sequence are included: always a prefix
	ends  map[*partition]model.Offset // the cut's end offsets, where they lie above the first sample
	read  map[*partition]int          // how many of a partition's parts lie below a committed group offset
	// physical is set for PhysicalCut; marked then counts a partition's commit markers below its end.
	physical bool
	marked   map[*partition]int
	queue    []*part // included parts whose dependencies have not been followed yet
}

// Cut returns the smallest consistent cut. All batches below the last sample must have been added. If there is no cut
// yet, it returns what the cut waits for: the caller takes more samples, adds their batches, and asks again.
func (f *Finder) Cut() (Cut, *Pending) { return f.close(false) }

// PhysicalCut is like Cut, for logs that can only be truncated. Every end lies between two batches, and no transaction
// that the cut omits has a commit marker below it. So the logs have exactly the cut's records once they are truncated,
// the open transactions of Bound.Commit are committed, and all others are aborted. That does not apply to the partitions
// of __consumer_offsets, for which Cut.Offsets stands.
//
// It needs the batches of kind Plain too. Producers that share a partition may wait for each other.
func (f *Finder) PhysicalCut() (Cut, *Pending) { return f.close(true) }

func (f *Finder) close(physical bool) (Cut, *Pending) {
	c := closure{
		Finder: f, taken: map[*sequence]int{}, ends: map[*partition]model.Offset{}, read: map[*partition]int{},
		physical: physical, marked: map[*partition]int{},
	}
	for _, p := range f.order {
		for _, one := range p.parts {
			if one.firstRound == 1 && f.undecidedAfter(one) < 1 { // it may have been committed before the first sample
				c.take(one)
			}
		}
	}
	for ; len(c.queue) > 0; c.queue = c.queue[1:] {
		// The rest of a transaction is in the logs before its first marker, so the sample after the marker shows all of it.
		next := c.queue[0]
		if next.open() || next.markerRound == f.rounds {
			return Cut{}, &Pending{next.sequence.partition.name, next.sequence.producer.id, next.first, next.open()}
		}
		c.follow(next)
	}
	return c.result(), nil
}

// undecidedAfter returns the last sample that was certainly complete before the outcome of a part's transaction was
// decided. The result is below 1 if there is none.
func (f *Finder) undecidedAfter(p *part) int {
	// The previous sample did not show the part, and the one before that was complete by then.
	round := p.firstRound - 2
	// The coordinator's report applies to this transaction, or an earlier one, if the next sample did not show the marker.
	markerRound, told := p.markerRound, p.sequence.producer.undecided
	if p.open() {
		markerRound = f.rounds + 1
	}
	if n, _ := slices.BinarySearch(told, markerRound-1); n > 0 {
		round = max(round, told[n-1])
	}
	return round
}

// take adds a part, with the earlier ones of its sequence.
func (c *closure) take(p *part) {
	if s := p.sequence; !p.aborted && c.taken[s] <= p.index {
		c.queue = append(c.queue, s.parts[c.taken[s]:p.index+1]...)
		c.taken[s] = p.index + 1
	}
}

func (c *closure) has(p *part) bool { return !p.aborted && p.index < c.taken[p.sequence] }

// follow includes everything that a committed part depends on.
func (c *closure) follow(p *part) {
	if c.physical {
		// Only markers that precede the part's records are then passed, whose transactions were decided before this one.
		c.extend(p.sequence.partition, p.lastRecord+1)
	} else {
		c.extend(p.sequence.partition, p.last+1)
	}
	if p.index+1 == c.taken[p.sequence] { // otherwise a later part of the sequence requires the same, and more
		for _, s := range p.sequence.producer.sequences {
			for s != p.sequence && c.taken[s] < len(s.parts) && !c.isLater(s.parts[c.taken[s]], p) {
				c.take(s.parts[c.taken[s]])
			}
		}
	}
	for _, previous := range p.follows {
		c.take(previous)
	}
	for _, commit := range p.commits {
		// The producer cannot have consumed up to an offset above the high watermark.
		if input := c.partitions[commit.Key.TopicPartition]; input != nil && commit.Value.Offset <= input.lastEnd {
			c.extend(input, commit.Value.Offset)
			for ; c.read[input] < len(input.parts) && input.parts[c.read[input]].first < commit.Value.Offset; c.read[input]++ {
				c.take(input.parts[c.read[input]])
			}
		}
	}
}

// isLater reports whether a part certainly belongs to a later transaction than a committed part of the same producer.
func (f *Finder) isLater(p, committed *part) bool {
	return p.epoch > committed.epoch || f.undecidedAfter(p) >= committed.markerRound
}

// extend raises a partition's end. The markers of the first sample need no care: their parts are included from the start.
func (c *closure) extend(p *partition, end model.Offset) {
	if c.physical {
		end = p.batchEnd(end)
		for ; c.marked[p] < len(p.committed) && p.committed[c.marked[p]].last < end; c.marked[p]++ {
			c.take(p.committed[c.marked[p]])
		}
	}
	c.ends[p] = max(c.ends[p], end)
}

// result turns the included parts into a Cut.
func (c *closure) result() Cut {
	cut := Cut{Partitions: make(map[model.TopicPartition]Bound, len(c.partitions)), Offsets: map[GroupPartition]GroupOffset{}}
	newest := map[GroupPartition]model.Offset{}
	commit := func(one Commit) { // the later record wins, whichever transaction ends first
		if at, ok := newest[one.Key]; !ok || at < one.At {
			newest[one.Key], cut.Offsets[one.Key] = one.At, one.Value
		}
	}
	for _, one := range c.plain {
		commit(one)
	}
	for name, p := range c.partitions {
		bound := Bound{End: max(p.firstEnd, c.ends[p])}
		for _, one := range p.parts {
			switch {
			case c.has(one):
				cut.HasRecentTransactions = true
				if one.last >= bound.End {
					bound.Commit = append(bound.Commit, one.sequence.producer.id)
				}
				for _, offset := range one.commits {
					commit(offset)
				}
			case one.first < bound.End:
				bound.omit(one)
			}
		}
		cut.Partitions[name] = bound
	}
	return cut
}
