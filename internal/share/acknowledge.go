package share

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/share/inflight"
	"github.com/chronik/chronik/internal/wire"
)

// Acknowledge applies the acknowledgements of the parts, and starts to store them. The client is
// answered after Await.
func (v *Visit) Acknowledge(parts []Part) {
	v.group.mu.Lock()
	defer v.group.unlock()
	for i := range parts {
		if p := &parts[i]; len(p.Acks) > 0 && p.AckErr == nil {
			p.AckErr = v.acknowledgeLocked(p)
		}
	}
}

func (v *Visit) acknowledgeLocked(p *Part) error {
	err := p.Log.CheckLeader(model.NoLeaderEpoch)
	q := v.group.queues[p.Key]
	switch {
	case err != nil:
		return err
	case q == nil:
		return wire.Errorf(kerr.UnknownTopicOrPartition, "no member of the group fetches from the partition on this node")
	case !q.servingLocked():
		return wire.Errorf(kerr.InvalidRecordState, "the records were acquired from an earlier leader, and will be delivered again")
	}
	q.changeLocked(func(w *inflight.Window) { p.ticket, err = w.Acknowledge(time.Now(), v.session.owner, p.Acks) })
	if err == nil {
		p.acked = q
	}
	return err
}

// Await waits until the acknowledgements are committed. It sets AckErr for those that are not; they
// may still take effect. After an error, which is that of ctx, the client must not be answered.
func (v *Visit) Await(ctx context.Context, parts []Part) error {
	var unrivalled time.Time
	v.group.await(ctx, nil, func(late bool) bool {
		for i := range parts {
			p := &parts[i]
			if len(p.Acquired) > 0 && p.queue.dropped != nil { // their locks are gone
				p.Acquired, p.Records, p.Err = nil, nil, p.queue.dropped
			}
			switch q := p.acked; {
			case q == nil:
			case q.window.Committed(p.ticket):
				if at := q.window.Unrivalled(); at.After(unrivalled) {
					unrivalled = at
				}
			case q.dropped != nil:
				p.AckErr = q.dropped
			case late:
				p.AckErr = wire.Errorf(kerr.CoordinatorNotAvailable, "__share_group_state has not committed the acknowledgement in %v", storeWaitMax)
			default:
				return false
			}
			p.acked = nil
		}
		return true
	})
	if left := time.Until(unrivalled); left > 0 {
		select {
		case <-time.After(left):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
