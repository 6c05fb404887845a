package producers

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// A producer that the log does not know may continue with any sequence number, since its state may have expired
// (KIP-360). But it may also be a new producer whose first batch was refused, or went to the previous leader. If the
// log accepted the second batch, the first would be out of order for good.
//
// So such a batch is refused:
//
//   - as long as an earlier one is known to be missing (Append.EarlierRefused)
//   - once, while an earlier one may be missing (Append.RecentLeaderChange). A client retries from its oldest
//     unacknowledged batch, so a batch that arrives twice has no predecessor
//   - always, if it begins a transaction of KIP-890, whose sequence numbers start at 0

// awaitedRetriesMax limits the producers whose retry is awaited. Beyond it, batches are accepted at once.
const awaitedRetriesMax = 4096

// checkUnknownProducer refuses a batch of an unknown producer if an earlier batch may be missing.
func (t *Table) checkUnknownProducer(b record.Batch, a *Append) error {
	if !a.RecentLeaderChange {
		t.awaitedRetries = nil
	}
	id, first := b.ProducerID(), b.BaseSequence()
	switch {
	case a.Origin != FromClient || first <= 0:
		return nil
	case a.Verified.NewEpoch:
		return fmt.Errorf("producer %d begins a transaction at sequence %d, not 0: %w", id, first, ErrOutOfOrderSequence)
	case a.EarlierRefused:
		return fmt.Errorf("producer %d is not known here, and a batch before sequence %d was refused: %w", id, first, ErrEarlierBatchMissing)
	case !a.RecentLeaderChange:
		return nil
	}
	oldest, seen := t.awaitedRetries[id]
	seen = seen && oldest.Epoch == b.ProducerEpoch()
	if seen && first == oldest.BaseSequence || !seen && len(t.awaitedRetries) >= awaitedRetriesMax {
		return nil
	}
	if !seen || first < oldest.BaseSequence {
		if t.awaitedRetries == nil {
			t.awaitedRetries = make(map[model.ProducerID]record.Producer)
		}
		t.awaitedRetries[id] = record.Producer{ID: id, Epoch: b.ProducerEpoch(), BaseSequence: first}
		t.awaitedLast = a.Now
	}
	return fmt.Errorf("producer %d is not known here, and begins at sequence %d: %w", id, first, ErrEarlierBatchMissing)
}
