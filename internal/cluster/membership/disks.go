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

// DisksChanged tells the controller at once that the health of the disks has changed.
func (m *Member) DisksChanged() { m.heartbeatNow() }

// Yielding reports whether the controller moves leadership away from this node because of its disks.
func (m *Member) Yielding() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.yielding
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

// applyDiskVerdictLocked takes what the answer to the newest heartbeat says about the disks.
func (m *Member) applyDiskVerdictLocked(answer controller.HeartbeatAnswer) {
	if answer.Compare && m.o.Disks != nil {
		m.o.Disks.Compare()
	}
	m.mu.yielding, m.mu.mustApply = answer.Yield, answer.MustApply
	if answer.Hung && !m.mu.hung {
		signal(m.revoked)
	}
	m.mu.hung = answer.Hung || m.mu.hung && answer.Fenced
}

// Yielding returns the brokers whose disks keep them from leading; none unless this node is the active controller.
func (f *ActiveController) Yielding() []model.NodeID {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.supervisor == nil {
		return nil
	}
	return f.mu.supervisor.Yielding()
}

// Hung returns the brokers that are fenced because their disks hang; none unless this node is the active controller.
func (f *ActiveController) Hung() []model.NodeID {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.supervisor == nil {
		return nil
	}
	return f.mu.supervisor.Hung(time.Now())
}

// yieldQuorumLocked hands the metadata quorum to a voter that is up and does not yield, if there is one.
func (f *ActiveController) yieldQuorumLocked() {
	avoided := f.mu.supervisor.Yielding()
	for b := range f.mu.image.Brokers.All() {
		if b.Fenced || b.Leaving {
			avoided = append(avoided, b.ID)
		}
	}
	f.o.Quorum.TransferLeadershipAvoiding(avoided)
}
