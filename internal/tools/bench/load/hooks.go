package load

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/verify"
)

// Hooks let the caller of Run change and observe single records. Either function may be nil. Neither may keep the
// record, which is reused. Different senders call them concurrently, and transactional senders do not call them.
type Hooks struct {
	// Prepare may change a record before it is sent. With one sender, sequence counts 0, 1, 2 and so on. A record whose
	// key or value is changed cannot be checked with the run's ledger.
	Prepare func(sequence int, r *kgo.Record)
	// Finished receives a record's outcome, and the time since the record was due.
	Finished func(r *kgo.Record, latency time.Duration, err error)
}

// Numbered returns hooks that number the records and add their outcomes to a history. The records go to the given
// partitions in turn, which needs a Producer with kgo.ManualPartitioner. Without partitions, the client chooses.
func Numbered(history *verify.History, partitions ...verify.Partition) Hooks {
	return Hooks{
		Prepare: func(sequence int, r *kgo.Record) {
			r.Value = history.NextValue()
			if len(partitions) > 0 {
				p := partitions[sequence%len(partitions)]
				r.Topic = p.Topic
				r.Partition = p.Index
			}
		},
		Finished: func(r *kgo.Record, _ time.Duration, err error) { history.Record(r, err) },
	}
}

func (h *Hooks) prepare(sequence uint64, r *kgo.Record) {
	if h.Prepare != nil {
		h.Prepare(int(sequence), r)
	}
}

func (h *Hooks) finished(r *kgo.Record, latency time.Duration, err error) {
	if h.Finished != nil {
		h.Finished(r, latency, err)
	}
}
