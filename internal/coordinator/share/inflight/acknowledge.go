package inflight

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// The types of acknowledgements, as they are on the wire.
const (
	Gap     int8 = 0 // there is no record at the offset
	Accept  int8 = 1
	Release int8 = 2
	Reject  int8 = 3
	Renew   int8 = 4 // KIP-1222
)

// Ack acknowledges First to Last inclusive, with one type for all offsets or one for each.
type Ack struct {
	First, Last model.Offset
	Types       []int8
}

// Validate refuses acknowledgements that are malformed, or have a type above typeMax.
func Validate(acks []Ack, typeMax int8) error {
	previous := model.Offset(-1)
	for _, a := range acks {
		switch n := len(a.Types); {
		case a.First <= previous, a.Last < a.First:
			return wire.Errorf(kerr.InvalidRequest, "acknowledged offsets %d to %d are negative, out of order or named twice",
				a.First, a.Last)
		case n != 1 && model.Offset(n-1) != a.Last-a.First:
			return wire.Errorf(kerr.InvalidRequest, "offsets %d to %d have %d acknowledge types: give one, or one for each",
				a.First, a.Last, n)
		case slices.Min(a.Types) < Gap, slices.Max(a.Types) > typeMax:
			return wire.Errorf(kerr.InvalidRequest, "acknowledge types of this request are 0 to %d", typeMax)
		}
		previous = a.Last
	}
	return nil
}

// Acknowledge applies all of acks, which have passed Validate, or none. Offsets below the start are ignored, as in
// Kafka. The returned ticket also covers the changes that finished those offsets.
func (w *Window) Acknowledge(now time.Time, member string, acks []Ack) (Ticket, error) {
	return w.acknowledge(now, now, member, acks)
}

// AcknowledgeLast is Acknowledge for the request that closes a session. Clients release there what they have not
// processed, so those records do not back off.
func (w *Window) AcknowledgeLast(now time.Time, member string, acks []Ack) (Ticket, error) {
	return w.acknowledge(now, time.Time{}, member, acks)
}

// acknowledge applies acks. failed is for the records that are released; see backOff.
func (w *Window) acknowledge(now, failed time.Time, member string, acks []Ack) (Ticket, error) {
	for _, a := range acks {
		if err := w.checkHeld(member, a); err != nil {
			return 0, err
		}
	}
	for _, a := range acks {
		if len(a.Types) == 1 {
			w.apply(now, failed, w.cut(a.First, a.Last+1), a.Types[0])
			continue
		}
		for from, to := 0, 1; from < len(a.Types); to++ {
			if to == len(a.Types) || a.Types[to] != a.Types[from] {
				w.apply(now, failed, w.cut(a.First+model.Offset(from), a.First+model.Offset(to)), a.Types[from])
				from = to
			}
		}
	}
	w.normalize()
	return w.latest, nil
}

// checkHeld checks that the member holds the locks of all offsets in a.
func (w *Window) checkHeld(member string, a Ack) error {
	switch {
	case a.Last < w.start:
		return nil
	case len(w.spans) == 0:
		return wire.Errorf(kerr.InvalidRecordState, "offsets %d to %d are not acquired", a.First, a.Last)
	case a.Last >= w.end:
		return wire.Errorf(kerr.InvalidRequest, "offset %d is past the acquired records", a.Last)
	case !w.rules.Renew && slices.Contains(a.Types, Renew):
		return wire.Errorf(kerr.InvalidRecordState,
			"Renewing acquisition locks is not enabled for the group (share.renew.acknowledge.enable).")
	}
	for i := w.find(a.First); i < len(w.spans) && w.spans[i].first <= a.Last; i++ {
		if w.spans[i].owner != member {
			return wire.Errorf(kerr.InvalidRecordState,
				"the member does not hold offset %d: its lock may have expired (share.record.lock.duration.ms)",
				max(a.First, w.spans[i].first))
		}
	}
	return nil
}

func (w *Window) apply(now, failed time.Time, spans []span, kind int8) {
	for i := range spans {
		switch s := &spans[i]; kind {
		case Gap:
			w.become(s, sharestate.Archived)
		case Accept:
			w.Counts.Accepted += s.length()
			w.become(s, sharestate.Acknowledged)
		case Release:
			w.Counts.Released += s.length()
			w.release(s, failed)
		case Reject:
			w.Counts.Rejected += s.length()
			w.stopDelivery(s, true)
		case Renew:
			w.Counts.Renewed += s.length()
			s.lock = timeout.Start(now, w.rules.LockDuration)
		}
	}
}
