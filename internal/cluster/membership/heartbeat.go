package membership

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// heartbeatsInFlightMax bounds the heartbeats that one controller has not answered yet.
const heartbeatsInFlightMax = 4

// heartbeatLoop sends heartbeats. Each response triggers the next one, after a delay if the response came early;
// heartbeatNow skips that delay. The controller answers all brokers together, when it has confirmed its
// leadership, so an idle node wakes up once for the response and the next heartbeat. Heartbeats to an unresponsive
// controller do not delay those to its successor.
//
// While responses are late, heartbeats overlap, one in each interval. A response takes up to three round trips and a ProofInterval:
// 1.3 s if the controller is 150 ms away. Two such heartbeats in a row would outlast the lease, which counts from the sending.
func (m *Member) heartbeatLoop(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	inFlight, asked := new(atomic.Int32), model.NoNode
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-next.C:
		case <-m.beatNow:
		case wait := <-m.beatAfter:
			if wait > 0 {
				next.Reset(wait)
				continue
			}
		case <-ctx.Done():
			return g.Wait()
		}
		if leader := m.o.Quorum.Leader(); leader != asked {
			inFlight, asked = new(atomic.Int32), leader
		}
		if inFlight.Load() == 0 {
			next.Reset(max(m.o.Heartbeat, quorum.ProofInterval) * 3 / 2) // a response is late by then
		} else {
			next.Reset(m.o.Heartbeat)
		}
		if count := inFlight; count.Load() < heartbeatsInFlightMax {
			count.Add(1)
			g.Go(func() error {
				wait, err := m.heartbeat(ctx)
				if count.Add(-1) == 0 {
					m.delayHeartbeat(wait)
				}
				if err != nil {
					return err
				}
				return m.checkRegistration(ctx) // no longer counted as in flight, so it delays no heartbeat
			})
		}
	}
}

func (m *Member) heartbeatNow() { signal(m.beatNow) }

// delayHeartbeat delays the next heartbeat. If two responses arrive at once, the first one decides.
func (m *Member) delayHeartbeat(wait time.Duration) {
	select {
	case m.beatAfter <- wait:
	default:
	}
}

// LeaderChanged sends a heartbeat to a new controller at once: the sooner it hears from this
// broker, the sooner it can renew the lease.
func (m *Member) LeaderChanged() {
	if m.o.Quorum.Leader() != model.NoNode {
		m.heartbeatNow()
	}
}

// heartbeat sends one heartbeat and waits for the answer, which renews the lease from the
// moment of sending. It returns how long the next heartbeat may wait.
func (m *Member) heartbeat(ctx context.Context) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, m.o.leaseLength()) // a later answer renews nothing
	defer cancel()
	m.mu.Lock()
	beat := controller.Heartbeat{
		Node: m.o.Node, BrokerEpoch: m.mu.epoch, Session: m.o.Session,
		Applied: m.o.Quorum.Image().Index, Leave: m.mu.leaving, First: m.lapsedLocked() >= 0,
		Yielding: m.mu.yielding,
	}
	m.mu.Unlock()
	m.addFitness(&beat)
	sent := time.Now()
	to := m.addressee(beat.Disk)
	answer, err := m.sendHeartbeat(ctx, to, beat)
	if err != nil {
		m.guessAfter(to)
		m.o.Logger.Debug("heartbeat was not answered", "error", err)
		return m.o.Heartbeat / 4, nil
	}
	if wait = m.o.Heartbeat - time.Since(sent); wait <= m.o.Heartbeat/2 {
		wait = 0
	}
	return wait, m.applyHeartbeatResponse(sent, answer)
}

func (m *Member) sendHeartbeat(ctx context.Context, leader model.NodeID, beat controller.Heartbeat) (controller.HeartbeatAnswer, error) {
	switch leader {
	case model.NoNode:
		return controller.HeartbeatAnswer{}, ErrNotController
	case beat.Node:
		return m.o.Controller.Heartbeat(ctx, beat)
	}
	body, err := m.o.Network.Request(ctx, leader, KindHeartbeat, encode(beat))
	if err != nil {
		return controller.HeartbeatAnswer{}, err
	}
	return decode[controller.HeartbeatAnswer](body)
}

// applyHeartbeatResponse renews or revokes the lease. It returns an error if the broker has to stop.
func (m *Member) applyHeartbeatResponse(sent time.Time, answer controller.HeartbeatAnswer) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	older := sent.Before(m.mu.answered) // the response to a later heartbeat arrived first
	if !older {
		m.mu.answered = sent
		m.applyVerdictLocked(answer)
		// An answer that has used up half of the lease does not end the backing, which would be needed again at once.
		took := time.Since(sent)
		m.overdue.Reset(m.o.leaseLength() - m.o.roundInterval() - took)
		if took < m.o.leaseLength()/2 {
			signal(m.inTime)
		}
	}
	switch {
	case answer.Removed:
		m.mu.lease.Revoke()
		return ErrRemoved
	case !answer.Known:
		m.mu.lease.Revoke()
		return ErrReplaced
	case answer.Fenced && older:
	case answer.Fenced:
		m.mu.lease.Revoke()
	default:
		m.mu.lease.Renew(sent)
		m.mu.heard = sent
		m.noteRenewalLocked()
		if !m.mu.unfenced {
			m.mu.unfenced = true
			close(m.unfenced)
		}
	}
	if m.mu.leaving && answer.MayStop && !m.mu.mayStop {
		m.mu.mayStop = true
		close(m.mayStop)
	}
	return nil
}

// HandleHeartbeat serves KindHeartbeat on the controller.
func (m *Member) HandleHeartbeat(ctx context.Context, body []byte) ([]byte, error) {
	beat, err := decode[controller.Heartbeat](body)
	if err != nil {
		return nil, err
	}
	answer, err := m.o.Controller.Heartbeat(ctx, beat)
	if err != nil {
		return nil, err
	}
	return encode(answer), nil
}
