package rules

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// producerMargin is how many producer ids from OwnProducers.Next on count as about to be allocated.
const producerMargin = 1 << 32

// OwnProducers is this cluster's current range of producer ids. The ids in [First, Next) have been allocated.
type OwnProducers struct{ First, Next model.ProducerID }

// Collides reports whether this cluster has allocated id from its current range, or may do so soon.
func (o OwnProducers) Collides(id model.ProducerID) bool {
	return id >= o.First && id-o.Next < producerMargin
}

// Scanned describes the batches that a fetch has returned for one partition.
type Scanned struct {
	// Batches are the batches to append. Next is the offset after them, and Time is the last batch's maximum timestamp.
	Batches []byte
	Next    model.Offset
	Time    model.Timestamp
	// HasGaps is true if some of the fetched offsets have no record, because the source has compacted them.
	HasGaps bool
	// Epochs has the source's leader epochs that begin in Batches. They must be committed to the metadata before the
	// append.
	Epochs []model.EpochStart
	// Collision is the highest producer id in Batches that collides with this cluster's ids, or model.NoProducerID.
	// This cluster's ids must be raised above it before the append.
	Collision model.ProducerID
}

// Scan reads the headers of complete fetched batches for a local log that ends at next. It drops leading batches that
// the log has already.
func Scan(batches []byte, next model.Offset, log *model.MirroredLog, own OwnProducers) (Scanned, error) {
	s := Scanned{Batches: batches, Next: next, Time: model.NoTimestamp, Collision: model.NoProducerID}
	epoch := log.SourceEpochAt(next - 1)
	// Epochs are committed before their batches are appended, so a failed append can leave an entry at or above the log
	// end. The source may have another epoch there by now. Recording the first batch's epoch replaces such a stale
	// entry.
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
		if s.Next == next && b.BaseOffset() < next && isPlaceholder(b) { // it also stands for batches that the log has
			s.Batches = append(placeholderFrom(b, next), rest...)
		}
		// A gap counts towards the earlier epoch. A consumer that has read a record in it must not be sent back.
		e := max(b.LeaderEpoch(), epoch)
		replacesStale := stale && e != model.NoLeaderEpoch
		if e > epoch || replacesStale {
			s.Epochs = append(s.Epochs, model.EpochStart{Epoch: e, Start: max(s.Next, b.BaseOffset())})
			epoch = e
			stale = false
		}
		if id := b.ProducerID(); id > s.Collision && own.Collides(id) {
			s.Collision = id
		}
		s.HasGaps = s.HasGaps || hasGap(s.Next, b)
		s.Next = b.NextOffset()
		s.Time = b.MaxTimestamp()
	}
	return s, nil
}

// placeholderFrom returns a placeholder for the offsets of b from an offset on.
func placeholderFrom(b record.Batch, from model.Offset) record.Batch {
	shorter := record.NewBuilder(record.BuildOptions{BaseOffset: from, LeaderEpoch: b.LeaderEpoch()})
	shorter.SetLastOffset(b.LastOffset())
	return shorter.Build()
}
