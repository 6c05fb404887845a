package share

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Acknowledge applies the acknowledgements of the parts, and starts storing them. The client must be answered only
// after Await.
func (v *Call) Acknowledge(parts []Part) {
	v.group.mu.Lock()
	defer v.group.unlock()
	for i := range parts {
		if p := &parts[i]; len(p.Acks) > 0 && p.AckErr == nil {
			p.AckErr = v.acknowledgeLocked(p)
		}
	}
}

func (v *Call) acknowledgeLocked(p *Part) error {
	err := p.Log.CheckLeader(model.NoLeaderEpoch)
	sp := v.group.partitions[p.Key]
	switch {
	case err != nil:
		return err
	case sp == nil:
		return wire.Errorf(kerr.UnknownTopicOrPartition, "no member of the group fetches from the partition on this node")
	case !sp.servingLocked():
		return wire.Errorf(kerr.InvalidRecordState, "the records were acquired from an earlier leader, and will be delivered again")
	}
	acknowledge := (*inflight.Window).Acknowledge
	if v.closes {
		acknowledge = (*inflight.Window).AcknowledgeLast
	}
	sp.changeLocked(func(w *inflight.Window) { p.ticket, err = acknowledge(w, time.Now(), v.session.owner, p.Acks) })
	if err == nil {
		p.acked = sp
	}
	return err
}

// Await waits until the acknowledgements are committed. It sets AckErr for those that are not; they
// may still take effect. After an error, which is that of ctx, the client must not be answered.
func (v *Call) Await(ctx context.Context, parts []Part) error {
	var holdUntil time.Time
	v.group.await(ctx, nil, func(late bool) bool {
		for i := range parts {
			p := &parts[i]
			if len(p.Acquired) > 0 && p.shared.dropped != nil { // their locks are gone
				p.Acquired, p.Records, p.Err = nil, nil, p.shared.dropped
			}
			switch sp := p.acked; {
			case sp == nil:
			case sp.window.Committed(p.ticket):
				if at := sp.window.HoldAcksUntil(); at.After(holdUntil) {
					holdUntil = at
				}
			case sp.dropped != nil:
				p.AckErr = sp.dropped
			case late:
				p.AckErr = wire.Errorf(kerr.CoordinatorNotAvailable, "__share_group_state has not committed the acknowledgement in %v",
					storeWaitMax)
			default:
				return false
			}
			p.acked = nil
		}
		return true
	})
	if left := time.Until(holdUntil); left > 0 {
		_ = retry.Sleep(ctx, left)
	}
	return ctx.Err()
}
