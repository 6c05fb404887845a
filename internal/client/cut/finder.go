package cut

import (
	"errors"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The memory that a Finder counts for each entry, in bytes, including the maps and slices that refer to it.
const (
	partBytes   = 256
	commitBytes = 256
	roundBytes  = 16
	spanBytes   = 16
)

// ErrTooLarge means that a Finder has reached its memory limit.
var ErrTooLarge = errors.New("too many transactions follow the oldest open one")

// Kind is what a batch holds.
type Kind int8

// The kinds of batches.
const (
	Records Kind = iota // of a transaction
	CommitMarker
	AbortMarker
	Plain // records outside a transaction
)

// Batch is a batch with the offsets [First, Last].
type Batch struct {
	Kind        Kind
	Producer    model.ProducerID
	Epoch       model.ProducerEpoch
	First, Last model.Offset
}

// GroupPartition is the key of a committed offset.
type GroupPartition struct {
	Group string
	model.TopicPartition
}

// GroupOffset is a committed offset. model.NoOffset says that it was deleted.
type GroupOffset struct {
	Offset   model.Offset
	Metadata string
}

// Commit is a record of __consumer_offsets that sets or deletes a group's offset.
type Commit struct {
	At       model.Offset     // of the record
	Producer model.ProducerID // model.NoProducerID outside a transaction
	Key      GroupPartition
	Value    GroupOffset
}

// Finder collects samples and batches. The samples are numbered from 1, and the round of an offset is the number of the
// first sample that lies above it.
type Finder struct {
	bytesLeft  int
	rounds     int
	partitions map[model.TopicPartition]*partition
	order      []*partition // those with parts, so that answers do not depend on the order of a map
	producers  map[model.ProducerID]*producer
	plain      map[GroupPartition]Commit // the last commit of round 1 outside a transaction
	committer  map[GroupPartition]*part  // the last committed part with an offset for the key
}

type partition struct {
	name      model.TopicPartition
	firstEnd  model.Offset // in the first sample
	lastEnd   model.Offset // in the last sample
	unread    []sample     // the samples that the added batches have not passed yet
	parts     []*part      // by first offset
	committed []*part      // by marker, without those that commit group offsets
	batches   []span       // those of several offsets above the first sample
	sequences map[model.ProducerID]*sequence
}

// batchEnd rounds an offset up to a boundary between batches.
func (p *partition) batchEnd(offset model.Offset) model.Offset {
	i := sort.Search(len(p.batches), func(i int) bool { return p.batches[i].last >= offset })
	if i < len(p.batches) && p.batches[i].first < offset {
		return p.batches[i].last + 1
	}
	return offset
}

type sample struct {
	round int
	end   model.Offset
}

type producer struct {
	id        model.ProducerID
	sequences []*sequence
	undecided []int // the rounds after which its coordinator reported an ongoing transaction, ascending
}

// sequence is the parts of one producer in one partition, without the aborted ones. Only the last can be open.
type sequence struct {
	producer  *producer
	partition *partition
	parts     []*part
}

// part is what one transaction has written to one partition.
type part struct {
	sequence    *sequence
	index       int // in the sequence
	epoch       model.ProducerEpoch
	first, last model.Offset // last is the marker's, if there is one
	lastRecord  model.Offset
	firstRound  int
	markerRound int // 0: it is open
	aborted     bool
	early       int64 // how many of its offsets are of round 1
	commits     []Commit
	follows     []*part // those that committed the previous offsets for the keys of its commits
}

func (p *part) open() bool { return p.markerRound == 0 }

// NewFinder returns a Finder that uses about bytesMax of memory at most, beside a fixed amount for each partition.
func NewFinder(bytesMax int) *Finder {
	return &Finder{
		bytesLeft: bytesMax, partitions: map[model.TopicPartition]*partition{}, producers: map[model.ProducerID]*producer{},
		plain: map[GroupPartition]Commit{}, committer: map[GroupPartition]*part{},
	}
}

// Sample adds a sample: the high watermarks of all partitions, which must be the same partitions each time. None of them
// may have been requested before the previous sample was complete.
func (f *Finder) Sample(ends map[model.TopicPartition]model.Offset) {
	f.rounds++
	for name, end := range ends {
		p := f.partitions[name]
		if p == nil {
			p = &partition{name: name, firstEnd: end, lastEnd: model.NoOffset}
			f.partitions[name] = p
		}
		if end > p.lastEnd {
			p.lastEnd, p.unread = end, append(p.unread, sample{f.rounds, end})
			f.bytesLeft -= roundBytes
		}
	}
}

// Undecided records that a producer had an ongoing transaction at some moment between the last sample and the next.
// Calling it is optional, but without it a cut may have to wait until that transaction ends.
func (f *Finder) Undecided(id model.ProducerID) {
	p := f.producer(id)
	p.undecided = append(p.undecided, f.rounds)
	f.bytesLeft -= roundBytes
}

func (f *Finder) producer(id model.ProducerID) *producer {
	if f.producers[id] == nil {
		f.producers[id] = &producer{id: id}
	}
	return f.producers[id]
}

// AddBatch adds a partition's next batch, which must lie below the last sample. Feeding starts at a last
// stable offset from before the first sample.
func (f *Finder) AddBatch(in model.TopicPartition, b Batch) error {
	p := f.partitions[in]
	round, current := f.roundOf(p, b.First), p.openPart(b.Producer)
	if round > 1 && b.First < b.Last {
		p.batches = append(p.batches, span{b.First, b.Last})
		f.bytesLeft -= spanBytes
	}
	switch {
	case b.Kind == Plain:
	case b.Kind == Records:
		if current == nil {
			current = f.begin(p, b, round)
		}
		current.epoch, current.last, current.lastRecord = b.Epoch, b.Last, b.Last
		if round == 1 {
			current.early += int64(b.Last - b.First + 1)
		}
	case current == nil: // a repeated marker, or one of a transaction that has no records here
	case b.Kind == AbortMarker:
		current.last, current.markerRound, current.aborted, current.commits = b.Last, round, true, nil
		current.sequence.parts = current.sequence.parts[:current.index]
	default:
		current.last, current.markerRound = b.Last, round
		if len(current.commits) == 0 {
			p.committed = append(p.committed, current)
		}
		for _, c := range current.commits {
			if previous := f.committer[c.Key]; previous != nil && previous != current {
				current.follows = append(current.follows, previous)
			}
			f.committer[c.Key] = current
		}
	}
	return f.checkSize()
}

// AddCommit adds the next record of a partition of __consumer_offsets. A transactional one must follow its AddBatch.
func (f *Finder) AddCommit(in model.TopicPartition, c Commit) error {
	p, size := f.partitions[in], commitBytes+len(c.Key.Group)+len(c.Key.Topic)
	if current := p.openPart(c.Producer); current != nil {
		current.commits = append(current.commits, c)
		f.bytesLeft -= size + len(c.Value.Metadata)
	} else if c.At < p.firstEnd {
		// A later commit is ignored, because what its consumer produced before it may lie above the cut.
		if replaced, ok := f.plain[c.Key]; ok {
			f.bytesLeft += size + len(replaced.Value.Metadata)
		}
		f.plain[c.Key] = c
		f.bytesLeft -= size + len(c.Value.Metadata)
	}
	return f.checkSize()
}

func (f *Finder) checkSize() error {
	if f.bytesLeft < 0 {
		return ErrTooLarge
	}
	return nil
}

func (f *Finder) begin(p *partition, b Batch, round int) *part {
	if p.sequences == nil {
		p.sequences, f.order = map[model.ProducerID]*sequence{}, append(f.order, p)
	}
	s := p.sequences[b.Producer]
	if s == nil {
		s = &sequence{producer: f.producer(b.Producer), partition: p}
		p.sequences[b.Producer], s.producer.sequences = s, append(s.producer.sequences, s)
	}
	begun := &part{sequence: s, index: len(s.parts), first: b.First, firstRound: round}
	s.parts, p.parts = append(s.parts, begun), append(p.parts, begun)
	f.bytesLeft -= partBytes
	return begun
}

// roundOf returns the round of an offset, and drops the samples below it.
func (f *Finder) roundOf(p *partition, offset model.Offset) int {
	for p.unread[0].end <= offset {
		p.unread = p.unread[1:]
		f.bytesLeft += roundBytes
	}
	return p.unread[0].round
}

func (p *partition) openPart(id model.ProducerID) *part {
	if s := p.sequences[id]; s != nil && len(s.parts) > 0 && s.parts[len(s.parts)-1].open() {
		return s.parts[len(s.parts)-1]
	}
	return nil
}
