package share

import (
	"context"
	"log/slog"
	"sync"

	"github.com/chronik/chronik/internal/coordinator/share/deadletter"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/quota"
)

// States is the share coordinator; see sharestate.Coordinator. Both methods return one result for each state, in
// order, once it is committed or ctx has ended.
type States interface {
	Read(ctx context.Context, group string, asked []sharestate.State) []sharestate.Result
	Write(ctx context.Context, group string, updates []sharestate.State) []sharestate.Result
}

// DeadLetters writes to dead-letter topics; see deadletter.Writer.
type DeadLetters interface {
	Write(context.Context, settings.DeadLetter, []deadletter.Letter) error
}

// Options configure a Manager.
type Options struct {
	Node        model.NodeID
	Static      map[string]string // the broker's settings
	Image       func() *meta.Image
	States      States
	DeadLetters DeadLetters
	Logger      *slog.Logger
}

// Manager has the share sessions of a node. Its methods may be called concurrently.
type Manager struct {
	options Options
	ctx     context.Context // ends with Run, under mu
	cancel  context.CancelFunc
	workers sync.WaitGroup

	mu struct {
		sync.Mutex
		groups   map[string]*group
		stats    Stats
		sessions *quota.Pool[model.Principal] // nil before the first
		idle     idleWindows
		discards map[string]nodeinfo.Discards // by group
	}
}

// NewManager returns a manager without sessions. It starts nothing.
func NewManager(o Options) *Manager {
	m := &Manager{options: o}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.mu.groups = make(map[string]*group)
	m.mu.discards = make(map[string]nodeinfo.Discards)
	return m
}

// Run waits for ctx to end. Then it ends all sessions, and waits for the groups' goroutines.
func (m *Manager) Run(ctx context.Context) error {
	<-ctx.Done()
	m.mu.Lock()
	m.cancel()
	m.mu.Unlock()
	for _, g := range m.allGroups() {
		g.stop()
	}
	m.workers.Wait()
	return nil
}

// spawn starts a goroutine that Run waits for, unless Run has ended.
func (m *Manager) spawn(work func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() == nil {
		m.workers.Go(work)
	}
}

func (m *Manager) allGroups() (all []*group) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, g := range m.mu.groups {
		all = append(all, g)
	}
	return all
}

// lockGroup finds or makes a group, and returns it locked.
func (m *Manager) lockGroup(id string) *group {
	for {
		m.mu.Lock()
		g := m.mu.groups[id]
		if g == nil {
			g = newGroup(m, id)
			m.mu.groups[id] = g
		}
		m.mu.Unlock()
		g.mu.Lock()
		if !g.gone {
			return g
		}
		g.mu.Unlock()
	}
}
