package matrix

import (
	"fmt"
	"slices"
	"strings"
)

// outcome is what a producer has told its application about a record.
type outcome int

const (
	unanswered outcome = iota
	written            // acknowledged in a transaction that is still open
	acked              // acknowledged, and in a transaction also committed
	failed             // it may be in the log or not
)

// send is a record that a client was told to send. Its value is its index in history.sends.
type send struct {
	partition int
	key       string
	outcome   outcome
	answer    int // its place among the producer's answers
	terms
}

// terms say what an event means to happen to a record.
type terms struct {
	expendable bool // the event may remove it
	forbidden  bool // it must be refused or aborted
	once       bool // its retries must be acknowledged, and not be stored again
	handover   bool // it is sent during a planned handover
}

// record is a record in the log, or one that a consumer has delivered.
type record struct {
	partition int
	offset    int64
	value     int
}

// history is what one client did in one event.
type history struct {
	sends      []send
	deliveries map[record]int // how often each was delivered
	faults     []fault        // those that showed while the event ran
}

// faultKind is a way in which a cell fails.
type faultKind string

const (
	lost          faultKind = "lost acknowledged records"
	leaked        faultKind = "kept refused or aborted records"
	duplicated    faultKind = "stored records twice"
	refusedRetry  faultKind = "retry refused"
	skipped       faultKind = "consumer skipped records"
	rewound       faultKind = "consumer started over"
	loops         faultKind = "consumer loops"
	consumerStuck faultKind = "consumer stuck"
	producerStuck faultKind = "producer stuck"
	consumerWaits faultKind = "consumer stuck meanwhile"
	producerWaits faultKind = "producer stuck meanwhile"
	gaveUp        faultKind = "gave up"
	crashed       faultKind = "crashed"
)

// fault is one failed check of a cell.
type fault struct {
	Kind    faultKind
	Records int    // how many are affected, for the kinds that count them
	Detail  string // for the person who looks into it
}

func (f fault) String() string {
	if f.Records > 0 {
		return fmt.Sprintf("%s (%d)", f.Kind, f.Records)
	}
	return string(f.Kind)
}

// deliveriesMax is how often a record may be delivered. Each rebalance or restart may repeat it once, and no event has so many.
const deliveriesMax = 20

// has reports whether a fault of one of the kinds has shown.
func (h *history) has(kinds ...faultKind) bool {
	return slices.ContainsFunc(h.faults, func(f fault) bool { return slices.Contains(kinds, f.Kind) })
}

// delivered returns the values that the consumer has delivered.
func (h *history) delivered() map[int]bool {
	values := map[int]bool{}
	for r := range h.deliveries {
		values[r.value] = true
	}
	return values
}

// reachedEnd reports whether the consumer has delivered the last record of each partition of the log.
func (h *history) reachedEnd(log []record) bool {
	last := map[int]record{}
	for _, r := range log {
		last[r.partition] = r
	}
	for _, r := range last {
		if h.deliveries[r] == 0 {
			return false
		}
	}
	return true
}

// judge returns all faults of a history. log has the committed records at the event's end, in order within each partition.
func (h *history) judge(log []record) []fault {
	faults := slices.Clone(h.faults)
	count := func(kind faultKind, values []int) {
		if len(values) > 0 {
			faults = append(faults, fault{kind, len(values), fmt.Sprint("values ", values[:min(len(values), 20)])})
		}
	}
	stored, newest, delivered := map[int]bool{}, map[string]int{}, h.delivered() // newest has each key's last value
	var missing, kept, twice, unread []int
	for _, r := range log {
		if stored[r.value] && h.sends[r.value].once {
			twice = append(twice, r.value)
		}
		stored[r.value], newest[h.sends[r.value].key] = true, r.value
	}
	for value, s := range h.sends {
		// A retry can bring an earlier record behind this one, and then it is also answered later.
		last, exists := newest[s.key]
		overwritten := exists && (last > value || h.sends[last].answer > s.answer)
		if s.outcome == acked && !stored[value] && !s.expendable && !overwritten {
			missing = append(missing, value)
		}
		if s.forbidden && (stored[value] || delivered[value]) {
			kept = append(kept, value)
		}
		if stored[value] && !delivered[value] {
			unread = append(unread, value)
		}
	}
	count(lost, missing)
	count(leaked, kept)
	count(duplicated, twice)
	switch {
	case h.has(consumerStuck, gaveUp, crashed):
	case !h.reachedEnd(log):
		faults = append(faults, fault{Kind: consumerStuck, Detail: fmt.Sprintf("it lacks %d records at the end", len(unread))})
	default:
		count(skipped, unread)
	}
	for r, times := range h.deliveries {
		if times > deliveriesMax {
			return append(faults, fault{Kind: loops, Detail: fmt.Sprintf("it has delivered %+v %d times", r, times)})
		}
	}
	return faults
}

// failedInHandovers counts the sends that have failed during planned handovers.
func (h *history) failedInHandovers() (count int) {
	for _, s := range h.sends {
		if s.handover && s.outcome == failed {
			count++
		}
	}
	return count
}

// result is how a client has come through an event on one system.
type result struct {
	Faults      []fault
	FailedSends int // during planned handovers
}

func (r *result) String() string {
	if len(r.Faults) == 0 {
		return "passes"
	}
	var texts []string
	for _, f := range r.Faults {
		texts = append(texts, f.String())
	}
	return strings.Join(texts, ", ")
}

// cell is a client in an event. onKafka is nil unless the cell was run again there.
type cell struct {
	result
	onKafka *result
}

// countsAgainst reports whether the cell has a fault for which Kafka has none that is at least as bad.
func (c cell) countsAgainst() bool {
	return slices.ContainsFunc(c.Faults, func(ours fault) bool {
		return c.onKafka == nil || !slices.ContainsFunc(c.onKafka.Faults, ours.noWorseThan)
	})
}

// noWorseThan compares two faults. Wrong records compare only with as many of the same kind. A client that has ended is at least
// as bad as one that is stuck or loops, and a crash is the worst end.
func (f fault) noWorseThan(other fault) bool {
	switch f.Kind {
	case producerStuck, consumerStuck, producerWaits, consumerWaits, loops, gaveUp:
		return slices.Contains([]faultKind{f.Kind, gaveUp, crashed}, other.Kind)
	default:
		return other.Kind == f.Kind && other.Records >= f.Records
	}
}
