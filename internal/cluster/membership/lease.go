package membership

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// graceMargin allows for timers that fire late on both sides, and for an election.
const graceMargin = 150 * time.Millisecond

// leaseLength returns how long a lease lasts. The controller fences a broker that was silent for a session. The lease is shorter,
// and begins earlier, so it has expired by then.
func (o *Options) leaseLength() time.Duration { return o.Session - o.Heartbeat }

// grace is how long after its expiry a lease may still be renewed. A newly elected controller renews it by
// answering the next heartbeat. Also, an isolated node must not redirect its clients before the others have
// elected new leaders: a client that arrives there too early is sent back, and franz-go then waits for five
// seconds.
//
// The lease is one Heartbeat shorter than the session, and counts from when the last answered heartbeat was
// sent. The session counts from the heartbeat after that one, which is sent a Heartbeat later, or when the
// controller has confirmed its leadership and answered.
func (m *Member) grace() time.Duration {
	return m.o.Heartbeat + max(m.o.Heartbeat, quorum.ProofInterval) + graceMargin
}

// Serving implements partition.Lease.
func (m *Member) Serving() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	stale := m.mu.mustApply > 0 && m.o.Quorum.Image().Index < m.mu.mustApply
	return !stale && m.mu.lease.Held(time.Now())
}

// Accepting implements partition.Lease.
func (m *Member) Accepting(backed time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.lease.Lapsed(time.Now(), backed) < m.grace()
}

// Backs implements partition.Lease. A node that was told that it hangs has no backing, since the controller does not wait for it.
func (m *Member) Backs(node model.NodeID, l replica.Leadership) time.Time {
	alone := node == m.o.Node && m.Alone()
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.mu.hung:
		return time.Time{}
	case node != m.o.Node:
		return m.mu.backing.Until(node, l)
	case alone && m.overdueLocked():
		return time.Now().Add(m.o.leaseLength())
	}
	return m.mu.backing.InTouchUntil()
}

// overdueLocked reports whether the controller, which has let this broker serve, has not answered for most of a lease.
func (m *Member) overdueLocked() bool {
	return m.mu.unfenced && time.Since(m.mu.answered) >= m.o.leaseLength()-m.o.roundInterval()
}

// Alone implements partition.Lease: it reports whether no other broker is unfenced. A broker whose port refuses
// connections does not count, since it may have stopped before this node learned that it was fenced.
func (m *Member) Alone() bool {
	network, _ := m.o.Network.(interface{ Refused(node model.NodeID) bool })
	for other := range m.o.Quorum.Image().Brokers.All() {
		if other.ID != m.o.Node && !other.ControllerOnly() && !other.Fenced && (network == nil || !network.Refused(other.ID)) {
			return false
		}
	}
	return true
}

// ControllerSilent reports whether no controller has answered for longer than an election of one takes.
func (m *Member) ControllerSilent() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.mu.lease.Revoked() && m.mu.lease.Lapsed(time.Now(), time.Time{}) >= m.grace()
}

// OutOfTouch reports whether neither a controller nor another broker has vouched for this node for so long that other leaders may
// have been elected for every partition that it leads. A node that was told that it is fenced is in touch, unless it is stuck, and
// so applies no metadata. So is a cluster's only broker, which has no successor.
func (m *Member) OutOfTouch() bool {
	m.mu.Lock()
	hung, out := m.mu.hung, !m.mu.lease.Revoked() && m.lapsedLocked() >= m.grace()
	m.mu.Unlock()
	return hung || out && !m.isOnlyBroker()
}

func (m *Member) isOnlyBroker() bool {
	brokers := m.o.Quorum.Image().Brokers.WithoutControllers()
	return brokers.Len() == 1 && brokers.ByID(m.o.Node) != nil
}

// lapsedLocked returns how long ago both the lease and the last backing have ended; negative before that.
func (m *Member) lapsedLocked() time.Duration {
	return m.mu.lease.Lapsed(time.Now(), m.mu.backing.InTouchUntil())
}

// noteRenewalLocked wakes those who wait for the lease or for backing.
func (m *Member) noteRenewalLocked() {
	close(m.mu.renewed)
	m.mu.renewed = make(chan struct{})
}

// Heard returns when a controller last renewed the lease; zero for never.
func (m *Member) Heard() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.heard
}

// Await implements partition.Lease.
func (m *Member) Await(ctx context.Context, backedUntil func() time.Time) bool {
	for {
		m.mu.Lock()
		lease, renewed := m.mu.lease, m.mu.renewed
		m.mu.Unlock()
		lapsed := lease.Lapsed(time.Now(), backedUntil())
		if lapsed < 0 || lapsed >= m.grace() {
			return lapsed < 0
		}
		select {
		case <-renewed:
		case <-time.After(m.grace() - lapsed):
		case <-ctx.Done():
			return false
		}
	}
}

// silentVoters returns the voters that this node expects messages from and gets none.
func (m *Member) silentVoters() []model.NodeID {
	var nodes []model.NodeID
	for _, v := range m.o.Quorum.Status().Voters {
		if v.Awaited && v.Silence > quorum.ProofInterval {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}

// watchLease reports when both the lease and all backing have expired, and the grace period is over.
func (m *Member) watchLease(ctx context.Context) {
	had := false
	for {
		m.mu.Lock()
		left, renewed := m.grace()-m.lapsedLocked(), m.mu.renewed
		m.mu.Unlock()
		var expired <-chan time.Time
		if left > 0 {
			expired, renewed = time.After(left), nil
		} else if had {
			m.o.Lapsed()
		}
		had = left > 0
		select {
		case <-expired:
		case <-renewed:
		case <-m.revoked:
		case <-ctx.Done():
			return
		}
	}
}
