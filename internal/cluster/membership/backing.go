package membership

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
)

// roundsPerLease is how often a broker asks for backing in the length of a lease. It begins when one such interval of the lease is left.
const roundsPerLease = 4

func (o *Options) roundInterval() time.Duration { return o.leaseLength() / roundsPerLease }

// keepBacking has the other brokers back this one whenever the controller's answer is overdue (replica/backing.go). It sleeps while
// the answers are in time.
func (m *Member) keepBacking(ctx context.Context) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for {
		select {
		case <-m.overdue.C:
		case <-ctx.Done():
			return
		}
		asked := m.askUntilAnswered(ctx, &requests)
		for node := range asked {
			m.mu.Lock()
			release := m.mu.backing.Release(node, m.mu.epoch)
			m.mu.Unlock()
			requests.Go(func() { _, _ = m.requestBacking(ctx, node, release) }) // if it is lost, the promises run out
		}
	}
}

// askUntilAnswered asks for backing until the controller answers in time again, and returns the brokers that it has asked.
func (m *Member) askUntilAnswered(ctx context.Context, requests *sync.WaitGroup) (asked map[model.NodeID]bool) {
	select {
	case <-m.inTime: // of an earlier answer
	default:
	}
	asked = make(map[model.NodeID]bool)
	rounds := time.NewTicker(m.o.roundInterval())
	defer rounds.Stop()
	var warned time.Time
	for {
		for _, node := range m.possibleBackers() {
			asked[node] = true
			requests.Go(func() { m.askForBacking(ctx, node) })
		}
		if silence := m.controllerSilence(); warned.IsZero() && silence >= m.o.leaseLength()+m.grace() {
			m.o.Logger.Warn("The active controller is unreachable: the metadata cannot change, and a partition is served only while most of its "+
				"in-sync replicas reach its leader", "for", silence.Round(time.Millisecond), "silent", m.silentVoters())
			warned = time.Now()
		}
		select {
		case <-rounds.C:
		case <-m.inTime:
			if !warned.IsZero() {
				m.o.Logger.Info("Contact with the active controller is restored", "after", time.Since(warned).Round(time.Millisecond))
			}
			return asked
		case <-ctx.Done():
			return nil
		}
	}
}

// controllerSilence returns how long ago the last heartbeat was sent that a controller has answered.
func (m *Member) controllerSilence() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.mu.answered)
}

// possibleBackers returns the other brokers that are up. A dedicated controller needs none.
func (m *Member) possibleBackers() (nodes []model.NodeID) {
	brokers := m.o.Quorum.Image().Brokers.WithoutControllers()
	if brokers.ByID(m.o.Node) == nil {
		return nil
	}
	for b := range brokers.All() {
		if b.ID != m.o.Node && !b.Fenced {
			nodes = append(nodes, b.ID)
		}
	}
	return nodes
}

// askForBacking is one round with one broker. If that broker has stopped backing a leadership, the next request follows at once: an election
// waits for it.
func (m *Member) askForBacking(ctx context.Context, node model.NodeID) {
	for again := true; again; {
		m.mu.Lock()
		request, sent := m.mu.backing.Ask(node, m.mu.epoch), time.Now()
		m.mu.Unlock()
		answer, err := m.requestBacking(ctx, node, request)
		if err != nil {
			m.o.Logger.Debug("a request for backing was not answered", "asked", node, "error", err)
			return
		}
		m.mu.Lock()
		again = m.mu.backing.Answered(node, request, sent, answer)
		m.noteRenewalLocked()
		m.mu.Unlock()
	}
}

func (m *Member) requestBacking(ctx context.Context, node model.NodeID, r replica.BackingRequest) (replica.BackingAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, m.o.leaseLength()) // a later answer is of no use
	defer cancel()
	body, err := m.o.Network.Request(ctx, node, KindBacking, encode(r))
	if err != nil {
		return replica.BackingAnswer{}, err
	}
	return decode[replica.BackingAnswer](body)
}

// HandleBacking serves KindBacking. Before its registration, a node's metadata may be older than what its last run has told an election.
// So it backs no partition then, and only shows the leader that it is not cut off.
func (m *Member) HandleBacking(leader model.NodeID, body []byte) ([]byte, error) {
	request, err := decode[replica.BackingRequest](body)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	registered := m.mu.epoch != 0
	m.mu.Unlock()
	if !registered {
		return encode(replica.BackingAnswer{Up: true}), nil
	}
	// The image is read under the lock, so it is no older than any answer that has been let through.
	m.answers.promised.Lock()
	answer := m.answers.promised.Give(leader, request, m.o.Quorum.Applied(), time.Now())
	m.answers.promised.Unlock()
	signal(m.answers.wake) // the request may have returned a promise
	return encode(answer), nil
}
