package mirror

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"sync"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/check"
	"github.com/chronik/chronik/internal/mirror/failover"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/mirror/verify"
	"github.com/chronik/chronik/internal/mirror/watch"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Options configure a Service.
type Options struct {
	Relay *relay.Relay
	// Submit forwards a command to the active controller, wherever it runs. SubmitHere fails unless this node is the
	// active controller. Both return once this node has applied the command.
	Submit, SubmitHere func(context.Context, controller.Command) (any, error)
	Groups             *site.Groups
	// Registry is the transport to this cluster's schema registry. Its requests have all permissions.
	Registry rest.Transport
	// Settings gives the settings that govern the cluster, and SecretKey is this node's mirror.secret.key.
	Settings  meta.ClusterSettings
	SecretKey string
	// Allowed has the URLs that this node's own file lets mirrors call. The cluster's lists apply too.
	Allowed source.Allowed
	Audit   site.Auditor
	// Logins says which users this node can authenticate.
	Logins func() check.Logins
	// FreeBytes returns the disk space that a node has for new replicas.
	FreeBytes func(context.Context, model.NodeID) (int64, error)
	// FS and Dir are the data directory.
	FS  vfs.FS
	Dir string
	// Dial opens the connections to sources. The service adds TLS on top. If Dial is nil, TCP is used.
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	Logger *slog.Logger
}

// Service runs mirroring in a node: the fetchers and, on the active controller, the background loops and jobs. Its
// methods may be called concurrently.
type Service struct {
	*site.Cluster
	Verifier     *verify.Service
	options      Options
	registryLock *schemas.RegistryLock
	changed      chan struct{} // capacity 1: the term or the mirrors have changed

	mu      sync.Mutex
	term    uint64      // the Raft term in which this node is the active controller, or 0
	current *term       // nil unless this node acts as the controller
	applied *meta.Image // the last image in which a mirror has changed
}

// term owns the loops and jobs of one Raft term in which this node is the active controller.
type term struct {
	number  uint64
	ctx     context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup // the loops
	jobs    *jobs.Runner[*job]
	states  map[string]*mirrorState // by the mirror's name; guarded by Service.mu
}

// mirrorState is the active controller's in-memory state of one mirror.
type mirrorState struct {
	follower *follow.Follower
	schemas  *schemas.Follower
	watcher  watch.Watcher
	// exclusive is the lock that a job holds while it changes the mirror. It is a channel of capacity 1, so that the
	// wait can be cancelled.
	exclusive chan struct{}
	// loopsConfig is the version of the mirror for which startLoops was last called, or nil. stopLoops ends those
	// loops. Only Run's goroutine uses these fields.
	loopsConfig *meta.Mirror
	stopLoops   func()
}

// New returns a service. It starts nothing.
func New(o Options) *Service {
	s := &Service{options: o, changed: make(chan struct{}, 1)}
	s.Cluster = &site.Cluster{
		Node: o.Relay.Node, Image: o.Relay.Image, AwaitImage: o.Relay.AwaitImage, Submit: o.SubmitHere, Groups: o.Groups,
		Governing: o.Settings, Connect: s.connect, Audit: o.Audit, Logger: o.Logger,
		Newest: o.Relay.Newest, Registry: o.Registry, ConnectRegistry: s.connectRegistry,
		Leaders: fetch.New(fetch.Options{
			Relay: o.Relay, Submit: o.Submit, Connect: s.connect, Dir: o.Dir, FS: o.FS, Logger: o.Logger,
		}),
	}
	s.registryLock = schemas.NewRegistryLock(s.Cluster)
	s.Verifier = &verify.Service{Leaders: s.Leaders}
	return s
}

// Lead tells the service that this node is the active controller in the given term, or with 0 that it no longer is. It
// cancels the loops and jobs of any other term, and does not block.
func (s *Service) Lead(term uint64) {
	s.mu.Lock()
	s.term = term
	if t := s.current; t != nil && t.number != term {
		t.end(site.ErrResigned)
	}
	s.mu.Unlock()
	s.wake()
}

// Apply passes a new metadata image to the service. The partitions must have applied the image already. Apply does not
// block.
func (s *Service) Apply(delta meta.Delta, image *meta.Image) {
	s.Leaders.Apply(delta, image)
	s.registryLock.Apply(image)
	if delta.Mirrors {
		s.mu.Lock()
		s.applied = image
		s.mu.Unlock()
		s.wake()
	}
}

func (s *Service) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// Run runs the fetchers until ctx ends, and the mirrors' loops whenever this node is the active controller.
func (s *Service) Run(ctx context.Context) error {
	fetched := make(chan error, 1)
	go func() { fetched <- s.Leaders.Run(ctx) }()
	defer s.resign()
	for {
		s.reconcile(ctx)
		select {
		case <-s.changed:
		case err := <-fetched:
			return err
		}
	}
}

// reconcile begins or ends a term as Lead has announced, and updates the loops to match the metadata.
func (s *Service) reconcile(ctx context.Context) {
	s.mu.Lock()
	number, t, applied := s.term, s.current, s.applied
	s.mu.Unlock()
	if t != nil && (t.number != number || t.ctx.Err() != nil) {
		s.resign()
		t = nil
	}
	if number == 0 {
		return
	}
	if t == nil {
		t = &term{number: number, states: make(map[string]*mirrorState)}
		t.ctx, t.end = context.WithCancelCause(context.WithoutCancel(ctx))
		t.jobs = jobs.New(t.ctx, jobs.Options[*job]{AbandonAfter: abandonedAfter})
		s.mu.Lock()
		s.current = t
		s.mu.Unlock()
		t.running.Go(func() { s.registryLock.Run(t.ctx) })
	}
	// Apply is called before its image is published. Wait for the image, because the loops read the published one.
	if image, err := s.AwaitImage(ctx, func(i *meta.Image) bool { return applied == nil || i.Index >= applied.Index }); err == nil {
		s.restartLoops(t, image)
	}
}

// resign ends the loops and the jobs, and waits for them.
func (s *Service) resign() {
	s.mu.Lock()
	t := s.current
	s.current = nil
	s.mu.Unlock()
	if t != nil {
		t.end(site.ErrResigned)
		t.jobs.Close()
		t.running.Wait()
	}
}

// stateOf returns a mirror's state in a term, and creates the state on first use.
func (s *Service) stateOf(t *term, name string) *mirrorState {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.states[name] == nil {
		t.states[name] = &mirrorState{
			follower: follow.New(), schemas: schemas.NewFollower(s.registryLock), exclusive: make(chan struct{}, 1),
		}
	}
	return t.states[name]
}

// restartLoops starts the loops of new mirrors, stops those of deleted mirrors, and restarts those of mirrors whose
// spec or credentials have changed.
func (s *Service) restartLoops(t *term, image *meta.Image) {
	for _, m := range image.Mirrors.All() {
		s.stateOf(t, m.Name)
	}
	s.mu.Lock()
	states := maps.Clone(t.states)
	s.mu.Unlock()
	for name, st := range states {
		m := image.Mirrors.ByName(name)
		if was := st.loopsConfig; was != nil && !sameLoops(was, m) {
			st.stopLoops()
			st.loopsConfig = nil
			if m == nil {
				s.mu.Lock()
				delete(t.states, name)
				s.mu.Unlock()
			}
		}
		if m != nil && st.loopsConfig == nil {
			st.loopsConfig, st.stopLoops = m, s.startLoops(t, st, m)
		}
	}
}

// sameLoops reports whether the loops that were started for a mirror also suit its present version, which may be nil.
func sameLoops(was, is *meta.Mirror) bool {
	return is != nil && was.Created == is.Created && reflect.DeepEqual(was.Spec, is.Spec) && bytes.Equal(was.Login, is.Login)
}

// startLoops starts a mirror's loops. The returned function stops the loops and waits for them.
func (s *Service) startLoops(t *term, st *mirrorState, mirror *meta.Mirror) (stop func()) {
	m, err := s.Open(mirror)
	if err != nil {
		s.Logger.Error("A mirror's topics and groups are not followed", "mirror", mirror.Name, "error", err)
		return func() {}
	}
	loops := []func(context.Context, *site.Mirror) error{st.watcher.Run}
	if !mirror.Spec.Paused { // a paused mirror is only watched
		loops = append(loops, st.follower.Run, st.schemas.Run, failover.Checkpoints(st.follower, st.schemas))
	}
	ctx, cancel := context.WithCancel(t.ctx)
	var running sync.WaitGroup
	for _, loop := range loops {
		running.Go(func() { _ = loop(ctx, m) }) // a loop reports its own failures, and returns only when ctx ends
	}
	t.running.Go(func() {
		<-ctx.Done()
		m.Close() // before Wait: a request that is queued behind a connection attempt ignores its context
		running.Wait()
	})
	return func() {
		cancel()
		running.Wait()
	}
}
