package partition

import (
	"errors"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// Marker ends a producer's transaction in a partition.
type Marker struct {
	Producer         model.ProducerID
	ProducerEpoch    model.ProducerEpoch
	CoordinatorEpoch int32
	Commit           bool
	// Raised is set if ProducerEpoch was bumped for this marker (KIP-890).
	Raised bool
	Txn    producers.TxnID // may be unknown
	Seen   model.Offset    // see producers.MarkerInfo
	// Epoch is the leader epoch the caller acts in, or NoLeaderEpoch. With it, a marker that was
	// delayed until another leader has taken over does no harm.
	Epoch model.LeaderEpoch
	Push  *Push // as in Append
}

// errLateMarker is how rules refuse a marker whose transaction is not its sender's to end any more.
var errLateMarker = errors.New("marker is late")

// AppendMarker ends a transaction. A marker that is late, since it was here before or a later
// transaction is open, is not written: Duplicate is set, and Wait returns once what has ended the
// transaction is committed. The partition's rules may find a marker late too.
func (p *Partition) AppendMarker(m Marker, now model.Timestamp) (Pending, error) {
	kind := record.ControlAbort
	if m.Commit {
		kind = record.ControlCommit
	}
	b := record.ControlBatch(record.Marker{
		Type: kind, Timestamp: now, ProducerID: m.Producer, ProducerEpoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch,
	})
	w := writeCoordinatorsMarker
	if m.Seen != 0 {
		w = writeOtherMarker
	}
	pending, err := p.Append(b, Append{
		Origin: producers.FromCoordinator, Acks: AcksAll, Epoch: m.Epoch, Now: now, Push: m.Push,
		write: w, ending: producers.MarkerInfo{Txn: m.Txn, Raised: m.Raised, Seen: m.Seen},
	})
	if errors.Is(err, errLateMarker) {
		return Pending{BaseOffset: model.NoOffset, Duplicate: true, partition: p}, nil
	}
	return pending, err
}

// OpenTransactions appends to to the open transactions, oldest first, if this node is the leader. They hold back
// read_committed consumers. It costs nothing if there are none.
func (p *Partition) OpenTransactions(to []producers.OpenTxn) []producers.OpenTxn {
	if !p.state.Load().Leading {
		return to
	}
	return p.log().OpenTransactions(to)
}

// BeganBefore reports whether an open transaction began in a leader epoch before the given one.
func (p *Partition) BeganBefore(t producers.OpenTxn, epoch model.LeaderEpoch) bool {
	if epoch <= 0 {
		return false
	}
	log := p.log()
	began, ok := log.EpochAt(max(t.First, log.StartOffset()))
	return ok && began < epoch
}
