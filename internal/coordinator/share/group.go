package share

import (
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// group is this node's state of a share group. It exists while it has a session or a partition.
type group struct {
	manager *Manager
	id      string

	// mu guards the fields below, and the group's sessions and partitions.
	mu         sync.Mutex
	sessions   map[string]*session // by owner
	partitions map[sharestate.Key]*sharePartition
	gone       bool // the manager has forgotten it

	image  *meta.Image // that values are from
	values settings.ShareValues

	storing, deadLettering worker
	rejectionLogged        time.Time     // when rejected dead letters were last logged
	progress               chan struct{} // closed after a read, a write or a drop; nil: nobody waits
}

func newGroup(m *Manager, id string) *group {
	g := &group{manager: m, id: id, sessions: make(map[string]*session), partitions: make(map[sharestate.Key]*sharePartition)}
	g.storing.round, g.deadLettering.round = g.syncState, g.writeDeadLetters
	return g
}

// unlock releases mu. The manager forgets a group that has nothing left.
func (g *group) unlock() {
	if len(g.sessions) == 0 && len(g.partitions) == 0 && !g.gone {
		g.gone = true
		g.manager.mu.Lock()
		delete(g.manager.mu.groups, g.id)
		g.manager.mu.Unlock()
	}
	g.mu.Unlock()
}

// valuesLocked returns the group's settings as they are now.
func (g *group) valuesLocked() *settings.ShareValues {
	o := &g.manager.options
	if image := o.Image(); image != g.image {
		g.image, g.values = image, image.GroupLayers(g.id, o.Node, o.Static).GroupValues().Share
	}
	return &g.values
}

func (g *group) rulesLocked() inflight.Rules {
	v := g.valuesLocked()
	return inflight.Rules{
		LockDuration: v.LockDuration, DeliveryLimit: v.DeliveryLimit, LocksMax: v.LocksMax,
		Renew: v.Renew, DeadLetters: v.DeadLetter.Topic != "", Backoff: v.Backoff, Delay: v.Delay,
	}
}

// progressLocked returns a channel that is closed after the next read, write or drop of a partition.
func (g *group) progressLocked() <-chan struct{} {
	if g.progress == nil {
		g.progress = make(chan struct{})
	}
	return g.progress
}

func (g *group) progressedLocked() {
	if g.progress != nil {
		close(g.progress)
		g.progress = nil
	}
}

func (g *group) stop() {
	g.mu.Lock()
	defer g.unlock()
	for _, sp := range g.partitions {
		sp.dropLocked(partition.ErrClosed)
	}
	for _, s := range g.sessions {
		s.closeLocked()
	}
}
