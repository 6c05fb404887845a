package fetch

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/testkit/require"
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

// committed returns the offsets of the copy's records under read_committed.
func (n *node) committed() (offsets []model.Offset) {
	n.t.Helper()
	n.wantNoOpenTransaction()
	state, open := n.state(), map[model.ProducerID][]model.Offset{}
	for from := state.Start; from < state.End; {
		batches, _, next, err := n.Relay.Partitions.Find(topicID, 0).Source().ReadLocal(from, state.End, 1, nil)
		require.NoError(n.t, err)
		b := record.Batch(batches)
		log := rules.Reader{End: next, Read: func(model.Offset, bool) (rules.Fetched, error) {
			return rules.Fetched{Batches: b}, nil
		}}
		require.NoError(n.t, log.Each(func(r *record.Record) error {
			if !b.Attributes().Control() {
				open[b.ProducerID()] = append(open[b.ProducerID()], r.Offset)
				return nil
			}
			kind, _, err := record.ParseControl(*r)
			if kind == record.ControlCommit {
				offsets = append(offsets, open[b.ProducerID()]...)
			}
			delete(open, b.ProducerID())
			return err
		}))
		from = next
	}
	return offsets
}

// The time apart is short in all cases: delete.retention.ms may have been lower meanwhile.
func TestAMissedMarkerCommitsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		start         model.Offset
		first         record.ControlType
		cleaned, want []model.Offset
	}{
		"the marker is gone":              {0, record.ControlAbort, []model.Offset{0, 1, 2, 3}, []model.Offset{4}},
		"it began below the start":        {1, record.ControlAbort, []model.Offset{1, 2, 3}, []model.Offset{4}},
		"the marker aborts":               {0, record.ControlAbort, []model.Offset{0, 1, 2}, []model.Offset{4}},
		"its first record is there":       {0, record.ControlCommit, []model.Offset{2}, []model.Offset{0, 1, 4}},
		"its last copied record is there": {0, record.ControlCommit, []model.Offset{0, 2}, []model.Offset{0, 1, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(s *source) { compacted(s); s.logs[0].put(7, "k=1", "k=2") }, func(n *node) {
				n.trimTo(c.start)
				n.apart(time.Second, func() {
					n.log.put(7, "k=3")
					n.log.mark(7, c.first)
					n.log.put(7, "k=4")
					n.log.mark(7, record.ControlCommit)
					n.log.clean(c.cleaned...)
				})
				n.wantCopy()
				if got := n.committed(); !slices.Equal(got, c.want) {
					t.Errorf("%v are committed, want %v", got, c.want)
				}
			})
		})
	}
}

func TestAMarkerThatHasNoPlaceHalts(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(7, "k=1"); s.logs[0].put(8, "l=1") }, func(n *node) {
		n.apart(2*deleteRetention, func() {
			n.log.mark(8, record.ControlAbort)
			n.log.mark(7, record.ControlCommit)
			n.log.put(8, "k=2")
			n.log.mark(8, record.ControlCommit)
			n.log.clean(0, 1, 2)
		})
		n.wantHalt("the outcome of the transaction at offset 1", 2)
		n.resume("--recopy")
		n.wantCopy()
	})
}

// After a time apart, the search for an open transaction reads the source up to its one remaining batch, and the audit reads all.
func TestSearchesAndAuditsKeepToTheRate(t *testing.T) {
	const rate, records = 20_000, 100
	value := "=" + strings.Repeat("x", 5000)
	run(t, 1, func(s *source) {
		compacted(s)
		s.logs[0].put(7, "k=1")
		for i := range records {
			s.logs[0].put(0, strconv.Itoa(i)+value)
		}
		s.logs[0].put(7, "l=1")
	}, func(n *node) {
		n.pause(true)
		n.change(func() {
			n.log.put(0, "k=2", "k=3")
			n.log.mark(7, record.ControlCommit)
			n.log.clean(0, records+2)
			n.source.sent = 0
		})
		n.alterSpec(func(s *model.MirrorSpec) { s.Rate = rate })
		for second := 1; second <= 60; second++ {
			pass(time.Second)
			n.source.change(func() {
				if n.source.sent > rate*second+3*responseBytesMin {
					t.Errorf("%d bytes after %d s", n.source.sent, second)
				}
			})
		}
		pass(time.Minute)
		n.wantCopy()
		n.change(func() {
			if n.source.sent < 2*records*len(value) {
				t.Errorf("only %d bytes were read", n.source.sent)
			}
		})
	})
}
