package share

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/share/inflight"
	"github.com/chronik/chronik/internal/wire"
)

// Prospect is what a fetch would get now.
type Prospect struct {
	// Records is set if some are free, and Enough if the logs have the least bytes from there on.
	Records, Enough bool
	// Urgent is set if the fetch must not wait: a part has an error, or the session has gone on.
	Urgent bool
}

// Prepare looks for free records in the parts, which are in the session. It does not wait for
// records. It does wait for state that has to be read or confirmed, until stop is closed.
func (v *Visit) Prepare(ctx context.Context, stop <-chan struct{}, parts []Part, bytesMin int) (found Prospect) {
	for i := range parts {
		if p := &parts[i]; p.Err == nil {
			p.epoch = p.Log.State().LeaderEpoch
			p.offsets, p.Err = p.Log.Visible(p.epoch)
			if p.early = errors.Is(p.Err, partition.ErrOffsetNotAvailable); p.early {
				p.Err = nil // the high watermark wakes the fetch
			}
		}
	}
	began := time.Now()
	v.group.await(ctx, stop, func(late bool) bool {
		found.Urgent = v.session.fetch != v
		done := true
		for i := range parts {
			p := &parts[i]
			p.free = model.NoOffset
			if found.Urgent || p.Err != nil || p.early || v.prepareLocked(p, began) {
				continue
			}
			done = false
			if late { // Java's consumer asks again after this code, and fails after a coordinator's
				p.Err = wire.Errorf(kerr.OffsetNotAvailable, "the group's partition of __share_group_state is not available")
			}
		}
		return done
	})
	bytes := 0
	for i := range parts {
		p := &parts[i]
		if p.free != model.NoOffset {
			n := 1
			if bytesMin-bytes > 1 {
				n, p.Err = p.Log.Extent(p.free, p.offsets.Bound(v.isolation), bytesMin)
			}
			found.Records, bytes = true, bytes+n
		}
		found.Urgent = found.Urgent || p.Err != nil
	}
	found.Enough = bytes >= bytesMin
	return found
}

// prepareLocked sets the part's free offset or its error. It is false if that has to wait.
func (v *Visit) prepareLocked(p *Part, began time.Time) (done bool) {
	if q := p.queue; q != nil && q.dropped != nil && !errors.Is(q.dropped, errReplaced) {
		p.Err = q.dropped
		return true
	}
	q := v.group.queueLocked(p.Key, p.Log, p.epoch)
	p.queue = q
	ticket, known := q.readers[v.session]
	if !known {
		q.readers[v.session] = inflight.FirstTicket
	}
	q.changeLocked(func(w *inflight.Window) {
		if !known {
			ticket = w.Touch()
			q.readers[v.session] = ticket
		}
		if !w.Committed(ticket) {
			return
		}
		w.LogStartsAt(p.offsets.Start)
		first, _, ok := w.Next(&inflight.Claim{RecordsMax: 1})
		if !ok || first >= p.offsets.Bound(v.isolation) {
			done = true
		} else if w.Confirm(began) {
			p.free, done = first, true
		}
	})
	return done
}
