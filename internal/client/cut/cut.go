package cut

import (
	"fmt"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Cut is a consistent state of some partitions and of the groups that read them.
type Cut struct {
	Partitions map[model.TopicPartition]Bound
	// Offsets override the group offsets that the caller fetched between the last stable offsets and the first sample.
	Offsets map[GroupPartition]GroupOffset
	// HasRecentTransactions is set if the cut includes transactional records at or above the last stable offsets.
	HasRecentTransactions bool
}

// Bound is the consistent cut in one partition. Transactions of different producers interleave, so every possible end
// offset may split one of them. A Bound therefore also lists the transactions below End that the cut omits.
//
// For example, producer 1 has records at offsets 10 and 12 and its commit marker at 13, and producer 2 has an open
// transaction at 11. End is 14, and offset 11 is omitted.
type Bound struct {
	End model.Offset // exclusive
	// Withheld counts the offsets below the first sample that are left out because their transactions were open then.
	Withheld int64
	// Commit lists the producers with an included transaction whose commit marker is at or above End. Truncating the
	// log removes that marker, so a new one must be written. Commit is empty except in a physical cut.
	Commit []model.ProducerID

	omitted map[model.ProducerID][]span // the offset ranges of each producer's omitted transactions, ascending
}

// span is the range of offsets [first, last].
type span struct{ first, last model.Offset }

func (b *Bound) omit(p *part) {
	if b.omitted == nil {
		b.omitted = map[model.ProducerID][]span{}
	}
	id := p.sequence.producer.id
	b.omitted[id] = append(b.omitted[id], span{p.first, p.last})
	if !p.aborted {
		b.Withheld += p.inFirstSample
	}
}

// Has reports whether the cut includes a producer's record at an offset. The result is valid only from the last stable
// offset on at which the Finder's input began. Below that offset, the cut includes exactly the committed records.
func (b Bound) Has(producer model.ProducerID, offset model.Offset) bool {
	spans := b.omitted[producer]
	i := sort.Search(len(spans), func(i int) bool { return spans[i].last >= offset })
	omitted := i < len(spans) && offset >= spans[i].first
	return offset < b.End && !omitted
}

// Pending is the transaction that a search has to wait for: the cut must include it, but not all its parts are known
// yet.
type Pending struct {
	Partition model.TopicPartition
	Producer  model.ProducerID
	First     model.Offset
	// Open is set if the transaction has no marker yet. Otherwise its marker is in the last sample, which is too recent
	// to distinguish the transaction from the producer's next one.
	Open bool
}

func (p *Pending) String() string {
	if p.Open {
		return fmt.Sprintf("the transaction of producer %d at offset %d of %s is open", p.Producer, p.First, p.Partition)
	}
	return fmt.Sprintf("the transactions of producer %d in %s follow each other too fast to be told apart",
		p.Producer, p.Partition)
}
