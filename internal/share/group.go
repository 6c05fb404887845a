package share

import (
	"sync"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/settings"
	"github.com/chronik/chronik/internal/share/inflight"
)

// group is what this node has of a share group. It exists while it has a session or a queue.
type group struct {
	manager *Manager
	id      string

	// mu guards the fields below, and the group's sessions and queues.
	mu       sync.Mutex
	sessions map[string]*session // by owner
	queues   map[sharestate.Key]*queue
	gone     bool // the manager has forgotten it

	image  *meta.Image // that values are from
	values settings.ShareValues

	storing, mailing worker
	complained       time.Time     // of refused dead letters
	progress         chan struct{} // closed after a read, a write or a drop; nil: nobody waits
}

func newGroup(m *Manager, id string) *group {
	g := &group{manager: m, id: id, sessions: make(map[string]*session), queues: make(map[sharestate.Key]*queue)}
	g.storing.round, g.mailing.round = g.store, g.mail
	return g
}

// unlock releases mu. The manager forgets a group that has nothing left.
func (g *group) unlock() {
	if len(g.sessions) == 0 && len(g.queues) == 0 && !g.gone {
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
		Renew: v.Renew, DeadLetters: v.DeadLetter.Topic != "",
	}
}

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
	for _, q := range g.queues {
		q.dropLocked(partition.ErrClosed)
	}
	for _, s := range g.sessions {
		s.closeLocked()
	}
}
