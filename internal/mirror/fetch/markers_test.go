package fetch

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// trimTo deletes the records below an offset on both sides.
func (n *node) trimTo(start model.Offset) {
	n.change(func() { n.log.start = start })
	n.source.restart(func() {})
	pass(time.Minute)
	if state := n.state(); state.Start != start {
		n.t.Fatalf("%+v", state)
	}
}

func (n *node) wantNoOpenTransaction() {
	n.t.Helper()
	if open := n.Relay.Partitions.Find(topicID, 0).OpenTransactions(nil); len(open) > 0 {
		n.t.Fatalf("open: %+v", open)
	}
}

func TestADeletedTransactionEndsWithoutItsMarker(t *testing.T) {
	for name, leave := range map[string]func(*sourceLog){
		"a gap":          func(l *sourceLog) { l.end += 2 },
		"a placeholder":  func(l *sourceLog) { l.push(storage.EmptyBatch(0, 1, 0)); l.push(storage.EmptyBatch(0, 1, 0)) },
		"an empty batch": func(l *sourceLog) { l.end++; l.push(emptiedMarker(8)) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(s *source) { compacted(s); s.logs[0].put(7, "k=1"); s.logs[0].put(8, "l=1") }, func(n *node) {
				n.trimTo(2)
				n.apart(2*deleteRetention, func() {
					leave(n.log)
					n.log.put(0, "k=2")
				})
				if state := n.state(); state.HighWatermark != 5 {
					t.Fatalf("%+v", state)
				}
				n.wantNoOpenTransaction()
			})
		})
	}
}

func TestACopyThatIsEmptiedReopensNoTransaction(t *testing.T) {
	run(t, 1, func(s *source) { s.logs[0].put(7, "k=1"); s.logs[0].mark(7, record.ControlCommit) }, func(n *node) {
		n.trimTo(1)
		n.source.restart(func() { n.log.elect(1); n.log.put(0, "k=2", "k=3") })
		pass(time.Minute)
		n.resume("--truncate")
		n.wantCopy()
		n.wantNoOpenTransaction()
	})
}

func emptiedMarker(producer model.ProducerID) record.Batch {
	return record.ControlBatch(record.Marker{Type: record.ControlCommit, ProducerID: producer}).WithoutRecords()
}

func TestAMissedMarkerOfAPartlyDeletedTransactionHalts(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(7, "k=1", "l=1") }, func(n *node) {
		n.trimTo(1)
		n.apart(2*deleteRetention, func() {
			n.log.mark(7, record.ControlAbort)
			n.log.put(7, "k=2")
			n.log.mark(7, record.ControlCommit)
			n.log.clean(1, 2)
		})
		n.wantHalt("the outcome of the transaction at offset 1", 2)
		n.resume("--recopy")
		n.wantCopy()
		n.wantNoOpenTransaction()
	})
}
