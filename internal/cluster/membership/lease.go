package membership

import (
	"context"
	"time"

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
func (m *Member) Accepting() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	return m.mu.lease.Held(now) || m.mu.lease.Lapsed(now) < m.grace()
}

// Alone implements partition.Lease: it reports whether no other broker is unfenced. A broker whose port refuses
// connections does not count, since it may have stopped before this node learned that it was fenced.
func (m *Member) Alone() bool {
	network, _ := m.o.Network.(interface{ Refused(node model.NodeID) bool })
	for other := range m.o.Quorum.Image().Brokers.All() {
		if other.ID != m.o.Node && !other.Fenced && (network == nil || !network.Refused(other.ID)) {
			return false
		}
	}
	return true
}

// OutOfTouch reports whether the controller has been silent for so long that other leaders may
// have been elected for every partition that this node leads. A node that was told that it is
// fenced is in touch, unless it is stuck, and so applies no metadata.
func (m *Member) OutOfTouch() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return (m.mu.hung || !m.mu.lease.Revoked()) && m.mu.lease.Lapsed(time.Now()) >= m.grace()
}

// Heard returns when a controller last renewed the lease; zero for never.
func (m *Member) Heard() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.heard
}

// Await implements partition.Lease.
func (m *Member) Await(ctx context.Context) bool {
	for {
		m.mu.Lock()
		now := time.Now()
		held, left, renewed := m.mu.lease.Held(now), m.grace()-m.mu.lease.Lapsed(now), m.mu.renewed
		m.mu.Unlock()
		if held || left <= 0 {
			return held
		}
		select {
		case <-renewed:
		case <-time.After(left):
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

// watchLease reports when the lease has expired and the grace period is over.
func (m *Member) watchLease(ctx context.Context) {
	had := false
	var lost time.Time // when the loss of the controller was logged; zero: it was not
	for {
		m.mu.Lock()
		lapsed, fenced, renewed := m.mu.lease.Lapsed(time.Now()), m.mu.lease.Revoked(), m.mu.renewed
		m.mu.Unlock()
		if lapsed >= m.grace() {
			if had && !fenced {
				m.o.Logger.Warn("The active controller is unreachable: nothing is served until it is back",
					"for", lapsed.Round(time.Millisecond), "silent", m.silentVoters())
				lost = time.Now()
			}
			if had {
				m.o.Lapsed()
			}
			had = false
			select {
			case <-renewed:
			case <-ctx.Done():
				return
			}
			continue
		}
		had = true
		if !lost.IsZero() {
			m.o.Logger.Info("Contact with the active controller is restored", "after", time.Since(lost).Round(time.Millisecond))
			lost = time.Time{}
		}
		select {
		case <-time.After(m.grace() - lapsed):
		case <-m.revoked:
		case <-ctx.Done():
			return
		}
	}
}
