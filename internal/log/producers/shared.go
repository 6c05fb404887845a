package producers

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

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
func (t *Table) forgetShared(b record.Batch, shared SharedIDs) {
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
