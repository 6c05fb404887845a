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
	Records Kind = iota // records of a transaction
	CommitMarker
	AbortMarker
	NonTransactional // records outside a transaction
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

// Finder collects samples of high watermarks and the batches below them, and computes a consistent cut from both. The
// package comment defines sample, round and part.
type Finder struct {
	bytesLeft        int // the remaining memory budget
	rounds           int // the number of samples so far
	partitions       map[model.TopicPartition]*partition
	order            []*partition // the partitions that have parts, in a deterministic order
	producers        map[model.ProducerID]*producer
	nonTransactional map[GroupPartition]Commit // each key's last non-transactional commit of round 1
	lastCommitter    map[GroupPartition]*part  // the last committed part that has set each key's offset
}

// partition is what a Finder knows about one partition.
type partition struct {
	name      model.TopicPartition
	firstEnd  model.Offset // the high watermark in the first sample
	lastEnd   model.Offset // the highest high watermark in any sample
	samples   []sample     // the samples above the last added batch's first offset, ascending
	parts     []*part      // all parts, ordered by first offset
	committed []*part      // the committed parts without group offsets, ordered by their markers
	batches   []span       // the batches above the first sample that have more than one offset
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

// sample is a partition's high watermark in one round.
type sample struct {
	round int
	end   model.Offset
}

type producer struct {
	id        model.ProducerID
	sequences []*sequence
	undecided []int // the rounds after which its coordinator reported an ongoing transaction, ascending
}

// sequence lists the parts of one producer in one partition, oldest first, without the aborted ones. Only the last part
// can be open.
type sequence struct {
	producer  *producer
	partition *partition
	parts     []*part
}

// part is what one transaction has written to one partition.
//
// For example, take records at offsets 8, 9 and 12, a marker at 15, and the samples 10, 14 and 16. Then first is 8,
// lastRecord 12, last 15, firstRound 1, markerRound 3, and inFirstSample 2.
type part struct {
	sequence      *sequence
	index         int // the position in sequence.parts, unless the part is aborted
	epoch         model.ProducerEpoch
	first, last   model.Offset // last is the marker's offset, or lastRecord while the part is open
	lastRecord    model.Offset
	firstRound    int // the round of first
	markerRound   int // the round of the marker, or 0 while the part is open
	aborted       bool
	inFirstSample int64    // the number of the part's records in round 1
	commits       []Commit // the group offsets, if the partition belongs to __consumer_offsets
	predecessors  []*part  // the parts that have committed the previous offsets for the keys in commits
}

func (p *part) open() bool { return p.markerRound == 0 }

// NewFinder returns a Finder that uses about bytesMax of memory at most, beside a fixed amount for each partition.
func NewFinder(bytesMax int) *Finder {
	return &Finder{
		bytesLeft: bytesMax, partitions: map[model.TopicPartition]*partition{}, producers: map[model.ProducerID]*producer{},
		nonTransactional: map[GroupPartition]Commit{}, lastCommitter: map[GroupPartition]*part{},
	}
}

// Sample adds a sample: the high watermarks of all partitions. Every sample must have the same partitions. Samples must
// not overlap in time: no request of this sample may have been sent before the previous sample was complete.
func (f *Finder) Sample(ends map[model.TopicPartition]model.Offset) {
	f.rounds++
	for name, end := range ends {
		p := f.partitions[name]
		if p == nil {
			p = &partition{name: name, firstEnd: end, lastEnd: model.NoOffset}
			f.partitions[name] = p
		}
		if end > p.lastEnd {
			p.lastEnd = end
			p.samples = append(p.samples, sample{f.rounds, end})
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

// AddBatch adds a partition's next batch, which must lie below the last sample. A partition's first batch must be at a
// last stable offset that was obtained before the first sample, so that every open transaction is seen from its start.
func (f *Finder) AddBatch(in model.TopicPartition, b Batch) error {
	p := f.partitions[in]
	round := f.roundOf(p, b.First)
	current := p.openPart(b.Producer)
	if round > 1 && b.First < b.Last {
		p.batches = append(p.batches, span{b.First, b.Last})
		f.bytesLeft -= spanBytes
	}
	switch {
	case b.Kind == NonTransactional:
	case b.Kind == Records:
		if current == nil {
			current = f.beginPart(p, b, round)
		}
		current.epoch = b.Epoch
		current.last = b.Last
		current.lastRecord = b.Last
		if round == 1 {
			current.inFirstSample += int64(b.Last - b.First + 1)
		}
	case current == nil: // a repeated marker, or one of a transaction that has no records here
	case b.Kind == AbortMarker:
		current.last = b.Last
		current.markerRound = round
		current.aborted = true
		current.commits = nil
		current.sequence.parts = current.sequence.parts[:current.index]
	default:
		current.last = b.Last
		current.markerRound = round
		if len(current.commits) == 0 {
			p.committed = append(p.committed, current)
		}
		for _, c := range current.commits {
			if previous := f.lastCommitter[c.Key]; previous != nil && previous != current {
				current.predecessors = append(current.predecessors, previous)
			}
			f.lastCommitter[c.Key] = current
		}
	}
	return f.checkSize()
}

// AddCommit adds the next offset commit in a partition of __consumer_offsets. For a transactional commit, AddBatch must
// have been called first.
func (f *Finder) AddCommit(in model.TopicPartition, c Commit) error {
	p := f.partitions[in]
	size := commitBytes + len(c.Key.Group) + len(c.Key.Topic)
	if current := p.openPart(c.Producer); current != nil {
		current.commits = append(current.commits, c)
		f.bytesLeft -= size + len(c.Value.Metadata)
	} else if c.At < p.firstEnd {
		// Non-transactional commits above the first sample are ignored: the records that the application produced
		// before such a commit may lie above the cut.
		if replaced, ok := f.nonTransactional[c.Key]; ok {
			f.bytesLeft += size + len(replaced.Value.Metadata)
		}
		f.nonTransactional[c.Key] = c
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

// beginPart creates the part that starts with the batch b.
func (f *Finder) beginPart(p *partition, b Batch, round int) *part {
	if p.sequences == nil {
		p.sequences = map[model.ProducerID]*sequence{}
		f.order = append(f.order, p)
	}
	s := p.sequences[b.Producer]
	if s == nil {
		s = &sequence{producer: f.producer(b.Producer), partition: p}
		p.sequences[b.Producer] = s
		s.producer.sequences = append(s.producer.sequences, s)
	}
	begun := &part{sequence: s, index: len(s.parts), first: b.First, firstRound: round}
	s.parts = append(s.parts, begun)
	p.parts = append(p.parts, begun)
	f.bytesLeft -= partBytes
	return begun
}

// roundOf returns the round of an offset. Offsets are added in ascending order, so it drops the earlier samples.
func (f *Finder) roundOf(p *partition, offset model.Offset) int {
	for p.samples[0].end <= offset {
		p.samples = p.samples[1:]
		f.bytesLeft += roundBytes
	}
	return p.samples[0].round
}

// openPart returns a producer's part that has no marker yet, or nil.
func (p *partition) openPart(id model.ProducerID) *part {
	if s := p.sequences[id]; s != nil && len(s.parts) > 0 && s.parts[len(s.parts)-1].open() {
		return s.parts[len(s.parts)-1]
	}
	return nil
}
