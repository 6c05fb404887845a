package rules

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// producerMargin is how many producer ids above the next one are kept clear of the source's.
const producerMargin = 1 << 32

// OwnProducers is the range of producer ids that this cluster hands out: from First on, and Next is the next.
type OwnProducers struct{ First, Next model.ProducerID }

// Collides reports whether this cluster has handed out an id, or may do so soon.
func (o OwnProducers) Collides(id model.ProducerID) bool {
	return id >= o.First && id-o.Next < producerMargin
}

// Scanned is what a fetch has brought for a partition.
type Scanned struct {
	// Batches are those to append. Next is the offset after them, and Time the last one's timestamp.
	Batches []byte
	Next    model.Offset
	Time    model.Timestamp
	// Thinned is set if offsets have no record: the source has compacted them.
	Thinned bool
	// Epochs and Collision have to be in the metadata first: the source's epochs that it lacks, and the highest producer id
	// that collides, or model.NoProducerID.
	Epochs    []model.EpochStart
	Collision model.ProducerID
}

// Scan reads the headers of whole batches for a copy that ends at next. It leaves out those that the copy has.
func Scan(batches []byte, next model.Offset, log *model.MirroredLog, own OwnProducers) (Scanned, error) {
	s := Scanned{Batches: batches, Next: next, Time: model.NoTimestamp, Collision: model.NoProducerID}
	epoch := log.SourceEpochAt(next - 1)
	// An entry beyond the end is left from a batch that was never appended, and the source may have another one there now.
	stale := len(log.Epochs) > 0 && log.Epochs[len(log.Epochs)-1].Start >= next
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return Scanned{}, fmt.Errorf("after offset %d: %w", s.Next, err)
		}
		rest = after
		if s.Next == next && b.LastOffset() < next {
			s.Batches = rest
			continue
		}
		if e := max(b.LeaderEpoch(), epoch); e > epoch || stale && e != model.NoLeaderEpoch {
			s.Epochs = append(s.Epochs, model.EpochStart{Epoch: e, Start: s.Next})
			epoch, stale = e, false
		}
		if id := b.ProducerID(); id > s.Collision && own.Collides(id) {
			s.Collision = id
		}
		s.Thinned = s.Thinned || b.NextOffset()-s.Next > model.Offset(b.Count())
		s.Next, s.Time = b.NextOffset(), b.MaxTimestamp()
	}
	return s, nil
}
