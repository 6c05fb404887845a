package membership

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

// registrationCheckTimeout bounds the wait for a response to KindRegistration.
const registrationCheckTimeout = 500 * time.Millisecond

// checkRegistration asks another node whether this one is still registered, if no heartbeat has been answered for
// a session. If not, it returns ErrRemoved or ErrReplaced. A node that was unregistered while it was disconnected
// would not find out otherwise: the quorum sends it nothing any more, so it knows a stale leader or none. It asks
// one random node at a time, at most once per heartbeat interval.
//
// Any node may answer, even with stale metadata: an incarnation that has ended stays ended
// (controller.StandingOf). A node says nothing about a registration that it has not applied, and a joining node
// sends no heartbeats yet. The response carries neither a lease nor the leader's id. A registered node learns the
// leader from the quorum; if it could serve without the quorum, it would lead partitions that it does not know.
func (m *Member) checkRegistration(ctx context.Context) error {
	m.mu.Lock()
	epoch, silence := m.mu.epoch, time.Since(m.mu.answered)
	m.mu.Unlock()
	if silence <= m.o.Session || !m.checking.CompareAndSwap(false, true) {
		return nil
	}
	defer m.checking.Store(false)
	others := slices.Collect(m.o.Others())
	if len(others) == 0 {
		return nil
	}
	other := others[rand.N(len(others))]
	if err := m.checkRegistrationAt(ctx, other, epoch); err != nil {
		return err
	}
	_ = retry.Sleep(ctx, m.o.Heartbeat)
	return nil
}

func (m *Member) checkRegistrationAt(ctx context.Context, other model.NodeID, epoch model.BrokerEpoch) error {
	ctx, cancel := context.WithTimeout(ctx, registrationCheckTimeout)
	defer cancel()
	body, err := m.o.Network.Request(ctx, other, KindRegistration, encode(epoch))
	var s registrationStatus
	if err == nil {
		s, err = decode[registrationStatus](body)
	}
	switch {
	case err != nil:
		m.o.Logger.Debug("a check of this node's registration was not answered", "asked", other, "error", err)
		return nil
	case s.Removed:
		err = ErrRemoved
	case s.Replaced:
		err = ErrReplaced
	default:
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.lease.Revoke()
	return err
}

// HandleRegistrationCheck serves KindRegistration, which checkRegistration sends.
func (r *Router) HandleRegistrationCheck(of model.NodeID, body []byte) ([]byte, error) {
	epoch, err := decode[model.BrokerEpoch](body)
	if err != nil {
		return nil, err
	}
	s := controller.StandingOf(r.quorum.Applied(), of, epoch)
	return encode(registrationStatus{Replaced: s == controller.Replaced, Removed: s == controller.Removed}), nil
}
