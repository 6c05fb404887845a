package cut

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// closure computes a transitive closure over parts. It begins with the parts that may have been committed before the
// first sample, and adds the dependencies of each included part until none is missing.
type closure struct {
	*Finder
	// included counts the included parts of each sequence. They always form a prefix: sequence.parts[:included].
	included map[*sequence]int
	// ends has the end offset that the included parts require in each partition. The cut ends there, or at the first
	// sample if that is higher.
	ends map[*partition]model.Offset
	// consumed counts the leading entries of partition.parts that begin below an included group offset. The group has
	// consumed them, so all except the aborted ones are included.
	consumed map[*partition]int
	// physical is set for PhysicalCut.
	physical bool
	// markersPassed counts the leading entries of partition.committed whose markers lie below the partition's end. All
	// of them are included. Only a physical cut uses this field.
	markersPassed map[*partition]int
	queue         []*part // included parts whose dependencies have not been followed yet
}

// Cut returns the smallest consistent cut. All batches below the last sample must have been added. If there is no cut
// yet, it returns what the cut waits for: the caller takes more samples, adds their batches, and asks again.
func (f *Finder) Cut() (Cut, *Pending) { return f.computeCut(false) }

// PhysicalCut returns a consistent cut that can be reached by truncating the logs, or else the transaction to wait for.
// Truncation cannot omit a committed transaction in the middle of a log. So every end lies between two batches, and
// every transaction with a commit marker below an end is included.
//
// The logs contain exactly the cut's records after three steps: truncate each log to Bound.End, commit the open
// transactions of Bound.Commit, and abort all others. That does not apply to __consumer_offsets; use Cut.Offsets
// instead.
//
// The caller must also add the NonTransactional batches. Producers that share a partition may delay each other's
// inclusion.
func (f *Finder) PhysicalCut() (Cut, *Pending) { return f.computeCut(true) }

func (f *Finder) computeCut(physical bool) (Cut, *Pending) {
	c := closure{
		Finder: f, included: map[*sequence]int{}, ends: map[*partition]model.Offset{}, consumed: map[*partition]int{},
		physical: physical, markersPassed: map[*partition]int{},
	}
	for _, p := range f.order {
		for _, one := range p.parts {
			if one.firstRound == 1 && f.lastUndecidedRound(one) < 1 { // it may have been committed before the first sample
				c.include(one)
			}
		}
	}
	for ; len(c.queue) > 0; c.queue = c.queue[1:] {
		// A transaction writes all its records before its first marker. So all its parts are known only once a further
		// sample follows the sample that has shown the marker.
		next := c.queue[0]
		if next.open() || next.markerRound == f.rounds {
			return Cut{}, &Pending{next.sequence.partition.name, next.sequence.producer.id, next.first, next.open()}
		}
		c.includeDependencies(next)
	}
	return c.result(), nil
}

// lastUndecidedRound returns the number of the last sample that was certainly complete before p's transaction was
// committed or aborted. The result is below 1 if there is no such sample.
//
// For example, p's first record is of round 5. Sample 4 did not show the record, so the transaction was undecided at
// some moment during sample 4. A sample is not atomic, so only sample 3 was certainly complete by then. If the
// coordinator also reported an ongoing transaction after sample 7, and p's marker is of round 9, the result is 7.
func (f *Finder) lastUndecidedRound(p *part) int {
	round := p.firstRound - 2
	// A coordinator's report after sample n concerns p's transaction, or an earlier one, if sample n+1 did not show p's
	// marker yet.
	markerRound := p.markerRound
	reports := p.sequence.producer.undecided
	if p.open() {
		markerRound = f.rounds + 1
	}
	if n, _ := slices.BinarySearch(reports, markerRound-1); n > 0 {
		round = max(round, reports[n-1])
	}
	return round
}

// include adds a part to the cut, together with the earlier parts of its sequence. It ignores an aborted part.
func (c *closure) include(p *part) {
	if s := p.sequence; !p.aborted && c.included[s] <= p.index {
		c.queue = append(c.queue, s.parts[c.included[s]:p.index+1]...)
		c.included[s] = p.index + 1
	}
}

func (c *closure) isIncluded(p *part) bool { return !p.aborted && p.index < c.included[p.sequence] }

// includeDependencies extends the cut to the end of a committed part, and includes everything that the part depends on.
func (c *closure) includeDependencies(p *part) {
	if c.physical {
		// End after the last record, not after the marker. The cut then passes only the markers of transactions that
		// were decided before this one, and does not keep growing forward in time.
		c.extend(p.sequence.partition, p.lastRecord+1)
	} else {
		c.extend(p.sequence.partition, p.last+1)
	}
	// The producer's parts in other partitions may belong to the same transaction. Only the last included part of a
	// sequence needs this check, because it requires everything that the earlier parts do.
	if p.index+1 == c.included[p.sequence] {
		for _, s := range p.sequence.producer.sequences {
			for s != p.sequence && c.included[s] < len(s.parts) && !c.isLater(s.parts[c.included[s]], p) {
				c.include(s.parts[c.included[s]])
			}
		}
	}
	for _, previous := range p.predecessors {
		c.include(previous)
	}
	// A group offset depends on the records below it, which the producer has consumed.
	for _, commit := range p.commits {
		// The producer cannot have consumed up to an offset above the high watermark.
		if input := c.partitions[commit.Key.TopicPartition]; input != nil && commit.Value.Offset <= input.lastEnd {
			c.extend(input, commit.Value.Offset)
			for c.consumed[input] < len(input.parts) && input.parts[c.consumed[input]].first < commit.Value.Offset {
				c.include(input.parts[c.consumed[input]])
				c.consumed[input]++
			}
		}
	}
}

// isLater reports whether a part certainly belongs to a later transaction than a committed part of the same producer.
func (f *Finder) isLater(p, committed *part) bool {
	return p.epoch > committed.epoch || f.lastUndecidedRound(p) >= committed.markerRound
}

// extend raises the cut's end in a partition. A physical cut rounds the end up to a batch boundary, and includes every
// part whose commit marker lies below that end. Parts with a marker in the first sample are included from the start.
func (c *closure) extend(p *partition, end model.Offset) {
	if c.physical {
		end = p.batchEnd(end)
		for ; c.markersPassed[p] < len(p.committed) && p.committed[c.markersPassed[p]].last < end; c.markersPassed[p]++ {
			c.include(p.committed[c.markersPassed[p]])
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
			newest[one.Key] = one.At
			cut.Offsets[one.Key] = one.Value
		}
	}
	for _, one := range c.nonTransactional {
		commit(one)
	}
	for name, p := range c.partitions {
		bound := Bound{End: max(p.firstEnd, c.ends[p])}
		for _, one := range p.parts {
			switch {
			case c.isIncluded(one):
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
