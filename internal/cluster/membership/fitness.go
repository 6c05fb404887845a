package membership

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// Disks are the disks of this node. *diskwatch.Watch implements it.
type Disks interface {
	// Report returns the health of the worst one.
	Report() health.Report
	// Compare keeps the report fresh for a while, although nothing is written.
	Compare()
}

// Streams are this node's replication streams. *replication.Streams implements it.
type Streams interface {
	// SilentFollower reports whether a follower has stopped acknowledging.
	SilentFollower() bool
	// UnconnectedLeaders returns the nodes that this one has to follow, and has no stream to.
	UnconnectedLeaders() []model.NodeID
}

// FitnessChanged tells the controller at once that the node's report has changed.
func (m *Member) FitnessChanged() { m.heartbeatNow() }

// Yielding reports whether the controller moves leadership away from this node because its disks are slow or hang.
func (m *Member) Yielding() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.yielding
}

// Verdict returns what the controller has last concluded about this node.
func (m *Member) Verdict() controller.Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.verdict
}

// VerdictChanged receives after the Verdict has changed. It is for one receiver.
func (m *Member) VerdictChanged() <-chan struct{} { return m.judged }

// addFitness adds the node's report to a heartbeat.
func (m *Member) addFitness(beat *controller.Heartbeat) {
	if m.o.Disks != nil {
		beat.Disk = new(m.o.Disks.Report())
	}
	if m.o.Fitness == nil {
		return
	}
	beat.Fitness = new(m.o.Fitness())
	beat.Fitness.Stale, beat.Fitness.Votes = m.Verdict().Stale, slices.Contains(m.o.Quorum.Members().Voters, m.o.Node)
	beat.Fitness.Silence, beat.Fitness.Unreached = m.peers.report()
}

// applyVerdictLocked takes what the answer to the newest heartbeat says about the node's fitness.
func (m *Member) applyVerdictLocked(answer controller.HeartbeatAnswer) {
	if answer.Compare && m.o.Disks != nil {
		m.o.Disks.Compare()
	}
	if answer.CheckPeers {
		m.peers.check()
	}
	was := m.mu.verdict
	m.mu.verdict = controller.Verdict{}
	if answer.Verdict != nil {
		m.mu.verdict = *answer.Verdict
	}
	if is := &m.mu.verdict; is.Grade != was.Grade || is.Stale != was.Stale || !slices.Equal(is.UnreachedBy, was.UnreachedBy) {
		signal(m.judged)
	}
	m.mu.yielding, m.mu.mustApply = answer.Yield, answer.MustApply
	if answer.Hung && !m.mu.hung {
		signal(m.revoked)
	}
	m.mu.hung = answer.Hung || m.mu.hung && answer.Fenced
}

// addressee returns the node to which a heartbeat goes. That is the quorum's leader, unless the disk hangs: a node that cannot
// store a new term never learns who leads in it. It then asks one node after the other, and stays with the one that answers.
func (m *Member) addressee(disk *health.Report) model.NodeID {
	leader := m.o.Quorum.Leader()
	m.mu.Lock()
	defer m.mu.Unlock()
	if disk == nil || disk.State != health.Hung {
		m.mu.guess = leader
	}
	return m.mu.guess
}

// guessAfter turns to the next broker, after a node has not answered a heartbeat.
func (m *Member) guessAfter(silent model.NodeID) {
	var nodes []model.NodeID
	for b := range m.o.Quorum.Image().Brokers.All() {
		nodes = append(nodes, b.ID)
	}
	slices.Sort(nodes)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.guess == silent && len(nodes) > 0 {
		m.mu.guess = nodes[(slices.Index(nodes, silent)+1)%len(nodes)]
	}
}

// Verdicts says which replicas are not fit to lead; none unless this node is the active controller.
func (f *ActiveController) Verdicts() controller.Verdicts {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.supervisor == nil {
		return nil
	}
	return f.mu.supervisor.Verdicts()
}

// FencedAsStuck is Supervisor.FencedAsStuck; it returns none unless this node is the active controller.
func (f *ActiveController) FencedAsStuck() (hung, stale []model.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.supervisor == nil {
		return nil, nil
	}
	return f.mu.supervisor.FencedAsStuck(time.Now())
}
