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

// Bound is the cut in one partition. Transactions of different producers interleave, so there may be no offset that
// splits none of them. A Bound therefore also lists the transactions that it omits.
type Bound struct {
	End model.Offset // exclusive
	// Withheld counts the offsets below the first sample that are left out because their transactions were open then.
	Withheld int64
	// Commit has the producers with an included transaction whose marker is not below End. Only a physical cut has any.
	Commit []model.ProducerID

	omitted map[model.ProducerID][]span // in order
}

type span struct{ first, last model.Offset }

func (b *Bound) omit(p *part) {
	if b.omitted == nil {
		b.omitted = map[model.ProducerID][]span{}
	}
	id := p.sequence.producer.id
	b.omitted[id] = append(b.omitted[id], span{p.first, p.last})
	if !p.aborted {
		b.Withheld += p.early
	}
}

// Has reports whether the cut has a record at or above the last stable offset from which the Finder was fed. Below
// that offset it has all committed records.
func (b Bound) Has(producer model.ProducerID, offset model.Offset) bool {
	spans := b.omitted[producer]
	i := sort.Search(len(spans), func(i int) bool { return spans[i].last >= offset })
	return offset < b.End && (i == len(spans) || offset < spans[i].first)
}

// Pending is a transaction that a cut needs, and that is not known to be complete.
type Pending struct {
	Partition model.TopicPartition
	Producer  model.ProducerID
	First     model.Offset
	Open      bool // it has no marker yet; otherwise it is too recent to be distinguished from the producer's next one
}

func (p *Pending) String() string {
	if p.Open {
		return fmt.Sprintf("the transaction of producer %d at offset %d of %s is open", p.Producer, p.First, p.Partition)
	}
	return fmt.Sprintf("the transactions of producer %d in %s follow each other too fast to be told apart", p.Producer, p.Partition)
}
