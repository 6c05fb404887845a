package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// A producer that a log does not know may go on with any sequence number, since the log may have
// forgotten it (KIP-360). But it may as well be a new one, whose first batch was refused or went to
// the last leader. If the log took its second batch, the first would be out of order for good.
//
// So while batches may be missing (Append.Unsettled), such a batch is refused once. A client sends
// again from its oldest unacknowledged batch on: the one that comes twice has none before it.

// doubtedMax bounds the producers that are waited for. Others are taken at once.
const doubtedMax = 4096

// checkOvertaking returns ErrMayOvertake for a batch of an unknown producer that has to come again.
func (t *producerTable) checkOvertaking(b record.Batch, a *Append) error {
	if !a.Unsettled {
		t.doubted = nil
		return nil
	}
	id, first := b.ProducerID(), b.BaseSequence()
	if a.Origin != FromClient || first <= 0 {
		return nil
	}
	oldest, seen := t.doubted[id]
	seen = seen && oldest.Epoch == b.ProducerEpoch()
	if seen && first == oldest.BaseSequence || !seen && len(t.doubted) >= doubtedMax {
		return nil
	}
	if !seen || first < oldest.BaseSequence {
		if t.doubted == nil {
			t.doubted = make(map[model.ProducerID]record.Producer)
		}
		t.doubted[id] = record.Producer{ID: id, Epoch: b.ProducerEpoch(), BaseSequence: first}
	}
	return fmt.Errorf("producer %d is not known here, and begins at sequence %d: %w", id, first, ErrMayOvertake)
}
