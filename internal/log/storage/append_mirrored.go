package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// AppendMirrored appends batches from another cluster's log on the partition's leader. The batches keep their offsets,
// gaps, producer ids and markers. Only their leader epoch is overwritten, in the caller's slice.
//
// As on a follower, framing, CRCs and order are checked, but the limits on size and timestamps are not.
//
// Crash points: those of Append and AppendFollower.
func (l *Log) AppendMirrored(batches []byte, epoch model.LeaderEpoch) (Appended, error) {
	if len(batches) == 0 {
		return Appended{}, fmt.Errorf("append to %s: no batch: %w", l.tp, ErrInvalidBatch)
	}
	if last, ok := l.LatestEpoch(); ok && epoch < last {
		return Appended{}, fmt.Errorf("append to %s in epoch %d after %d: %w", l.tp, epoch, last, ErrEpochBackwards)
	}
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		b.SetLeaderEpoch(epoch)
		rest = after
	}
	if err := l.reserveMirrored(batches); err != nil {
		return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
	}
	base := record.Batch(batches).BaseOffset()
	before := l.EndOffset()
	if base > before {
		// The batches begin after a gap. Recovery rebuilds the leader epochs from the batches, and would attribute the
		// gap to the previous epoch. So if an epoch begins in the gap, MarkEpochs inserts an empty batch for it.
		if err := checkCRCs(batches); err != nil { // first, since MarkEpochs may replace a batch
			return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		batches = l.MarkEpochs(before, batches)
	}
	end, err := l.appendNumbered(batches, false)
	if err != nil {
		return Appended{}, err
	}
	return Appended{
		BaseOffset: base, EndOffset: end, LogAppendTime: model.NoTimestamp, StartOffset: l.StartOffset(),
	}, nil
}

// SharedIDs describes the producer ids that both this cluster and a mirror's source may have allocated, to different
// producers. The zero value describes none.
type SharedIDs struct {
	// Below is the exclusive upper bound of these ids.
	Below model.ProducerID
	// End is the log end at the promotion. Batches below it come from the source's producers, and later ones from this
	// cluster's.
	End model.Offset
}

// forgetShared removes the state that a producer of the source cluster has left under the producer id of batch b.
// Otherwise the source producer's epoch could fence b, or its sequence numbers could make b look like a duplicate. The
// removal is not replicated, so every new leader repeats it.
//
// Example: the source's producer 7 wrote sequence 0 at offset 40, and the topic was promoted at 50. When this cluster's
// producer 7 sends its own sequence 0, the batch must be appended, and not acknowledged as a retry of offset 40.
func (t *producerTable) forgetShared(b record.Batch, shared SharedIDs) {
	p, ok := t.byID[b.ProducerID()]
	if !ok || p.id >= shared.Below {
		return
	}
	theirs := 0
	for theirs < p.windowLen && p.window[theirs].lastOffset < shared.End {
		theirs++
	}
	p.windowLen = copy(p.window[:], p.window[theirs:p.windowLen])
	if theirs > 0 {
		p.contiguous = 0
	}
	// A failover's marker is not below End either. It leaves the source producer's batches as the last ones of its epoch.
	if p.marker >= shared.End && (theirs == 0 || p.windowLen > 0) {
		return
	}
	p.coordinatorEpoch = -1
	if p.windowLen == 0 && p.txnFirst == model.NoOffset {
		t.remove(p)
	}
}
