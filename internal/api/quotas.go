package api

import (
	"context"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/quota"
	"github.com/chronik/chronik/internal/server"
	"github.com/chronik/chronik/internal/wire"
)

// connectionWaitMax is how far an address may be ahead of its quota. Further connections are closed.
const connectionWaitMax = time.Second

// quota finds the client's quota.
func (c call) quota(key quota.Key) (quota.Quota, bool) {
	if len(c.image.Quotas) == 0 {
		return quota.Quota{}, false
	}
	return c.image.Quotas.ForClient(key, c.Conn.Principal.Name, c.ClientID)
}

// charge counts what the client has used, and throttles it if that is too much.
func (c call) charge(key quota.Key, units float64) {
	if q, ok := c.quota(key); ok {
		c.throttle(key, c.h.meter.Charge(q, units, time.Now()))
	}
}

// throttle mutes the connection. Responses say for how long, and do not wait (KIP-219).
func (c call) throttle(key quota.Key, wait time.Duration) {
	if wait > 0 {
		c.h.throttled[key].Add(int64(max(wait-c.Muted(), 0)))
		c.Mute(wait)
	}
}

// throttleMillis is a response's throttle_time_ms.
func throttleMillis(req *server.Request) int32 {
	return int32((req.Muted() + time.Millisecond - 1) / time.Millisecond)
}

// limitFetch lowers what a fetch asks for to what the client's quota allows, so that its waits are
// short. It is false where the client gets nothing.
func (c call) limitFetch(bytesMax *int32) bool {
	q, ok := c.quota(quota.ConsumerByteRate)
	if !ok {
		return true
	}
	bytes, ok := c.h.meter.Allowance(q, time.Now())
	*bytesMax = int32(min(float64(*bytesMax), bytes))
	return ok
}

// throttledFetch is the answer without partitions. Clients know it by its throttle time.
func (c call) throttledFetch(plan *fetchPlan) *kmsg.FetchResponse {
	c.charge(quota.ConsumerByteRate, 0)
	resp := kmsg.NewPtrFetchResponse()
	resp.ThrottleMillis = max(throttleMillis(c.Request), 1)
	c.h.sessions.evict(plan) // it has grown unchecked
	if plan.incremental {
		resp.SessionID = plan.sessionID
	}
	return resp
}

// Pace is server.Limits.Pace: it holds an address to its connection_creation_rate.
func (h *Handler) Pace(address netip.Addr) (time.Duration, bool) {
	table := h.Image().Quotas
	if len(table) == 0 {
		return 0, true
	}
	q, ok := table.ForAddress(address)
	if !ok {
		return 0, true
	}
	wait, ok := h.meter.TryCharge(q, 1, connectionWaitMax, time.Now())
	if ok {
		h.throttled[quota.ConnectionCreationRate].Add(int64(wait))
	}
	return wait, ok
}

// unsureMutationsMax bounds what a request costs whose outcome is unknown. Nobody has checked its numbers.
const unsureMutationsMax = 10_000

// mutations counts the partitions that one request creates or deletes (KIP-599).
type mutations struct {
	call
	// strict: the client knows THROTTLING_QUOTA_EXCEEDED. Older ones are served, and muted.
	strict bool
	// validateOnly requests cost nothing.
	validateOnly bool
	// taken are the partitions that take has let pass, and done those of them that came to be.
	taken, done int
}

// take refuses a topic if those before it have used up the quota.
func (m *mutations) take(partitions int) error {
	q, ok := m.quota(quota.ControllerMutationRate)
	if !ok || m.validateOnly || partitions <= 0 {
		return nil
	}
	if m.strict && m.h.meter.Saved(q, time.Now()) < float64(m.taken) {
		return wire.Errorf(kerr.ThrottlingQuotaExceeded, "The throttling quota has been exceeded (controller_mutation_rate).")
	}
	m.taken += partitions
	return nil
}

// submitted notes the error of the command. One that has timed out may still be carried out, and
// the client chooses the timeout.
func (m *mutations) submitted(err error) error {
	if codeOf(err) == kerr.RequestTimedOut {
		m.done = min(m.taken, unsureMutationsMax)
	}
	return err
}

// settle has the client pay for what was done.
func (m *mutations) settle() {
	if !m.validateOnly {
		m.charge(quota.ControllerMutationRate, float64(m.done))
	}
}

// startTimed is start for a client with a request_percentage. The time of the reply is known only
// after its response, so the next request is throttled for it.
func (c call) startTimed(ctx context.Context, e *entry, q quota.Quota) (server.Reply, error) {
	watch := startStopwatch(ctx)
	reply, err := c.start(watch, e)
	c.throttle(quota.RequestPercentage, c.h.meter.Charge(q, watch.percent(), time.Now()))
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		watch := startStopwatch(ctx)
		dst, err := reply(watch, dst)
		c.h.meter.Charge(q, watch.percent(), time.Now())
		return dst, err
	}, nil
}
