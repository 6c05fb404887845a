package fetch

import (
	"bytes"
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options configure a Service.
type Options struct {
	// Relay has the node's id, metadata, partitions and connections.
	Relay *relay.Relay
	// Submit has the controller run a command, and returns when this node has applied the result.
	Submit func(ctx context.Context, command controller.Command) (any, error)
	// Connect says how to reach a mirror's source. Servers, TLS, SASL, ID and Dial are used.
	Connect func(*meta.Mirror) (client.Options, error)
	// Dir is the data directory. Records that are cut are saved below it.
	Dir    string
	FS     vfs.FS
	Logger *slog.Logger
}

// Service is a node's fetchers, and its end of the requests to the leaders of mirrored partitions. Its methods may be
// called concurrently.
type Service struct {
	Options
	buffers *buffers
	// image is the newest that the partitions have applied, and applied signals a new one to Run.
	image   atomic.Pointer[meta.Image]
	applied chan struct{}

	mu struct {
		sync.Mutex
		// tasks has the following partitions that this node leads. Only Run changes it.
		tasks map[*partition.Partition]*task
		// changed is closed when a task has settled or the metadata has changed; nil if nobody waits for that.
		changed chan struct{}
	}
}

// New returns a service. It starts nothing.
func New(o Options) *Service {
	return &Service{Options: o, buffers: newBuffers(), applied: make(chan struct{}, 1)}
}

// Apply takes a new image, after the partitions have. It does not block.
func (s *Service) Apply(_ meta.Delta, image *meta.Image) {
	s.image.Store(image)
	if image.Mirrors != nil {
		signal(s.applied)
	}
}

// Run fetches for the following partitions that this node leads, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	links := make(map[string]*link)
	for {
		select {
		case <-s.applied:
			s.reconcile(ctx, s.image.Load(), links)
		case <-ctx.Done():
			for _, l := range links {
				l.stop()
			}
			return nil
		}
	}
}

// reconcile brings the tasks and the links in line with an image.
func (s *Service) reconcile(ctx context.Context, image *meta.Image, links map[string]*link) {
	all, fresh := s.updateTasks(image)
	for name, l := range links {
		if m := image.Mirrors.ByName(name); m == nil || len(all[name]) == 0 || !sameLink(l.mirror, m) {
			l.stop()
			delete(links, name)
		}
	}
	for _, m := range image.Mirrors.All() {
		l, tasks := links[m.Name], fresh[m.Name]
		if l == nil {
			if tasks = all[m.Name]; m.Spec.Paused || len(tasks) == 0 {
				continue
			}
			l = newLink(s, m)
		}
		if m.Spec.Rate > 0 {
			l.pace.setRate(m.Spec.Rate, len(all[m.Name]), followingPartitions(image, m.Name))
		}
		l.offer(tasks...)
		if links[m.Name] == nil {
			links[m.Name] = l
			l.start(ctx)
		}
	}
	s.broadcast()
}

// updateTasks returns the tasks by mirror: all, and those that are new.
func (s *Service) updateTasks(image *meta.Image) (all, fresh map[string][]*task) {
	all, fresh = make(map[string][]*task), make(map[string][]*task)
	old := s.mu.tasks // needs no lock in its only writer
	next := make(map[*partition.Partition]*task, len(old))
	for topic, p := range s.led(image) {
		name, t := topic.Mirror.Name, old[p]
		if t == nil || t.mirror != name {
			t = newTask(name, p)
			fresh[name] = append(fresh[name], t)
		}
		next[p], all[name] = t, append(all[name], t)
	}
	for p, t := range old {
		t.ended.Store(next[p] != t)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.tasks = next
	return all, fresh
}

// sameLink reports whether a link that was made for one state of a mirror serves another.
func sameLink(a, b *meta.Mirror) bool {
	return slices.Equal(a.Spec.Source, b.Spec.Source) && bytes.Equal(a.Login, b.Login) && a.SourceID == b.SourceID &&
		a.Spec.Paused == b.Spec.Paused && a.Spec.Rate == b.Spec.Rate
}

// followingPartitions counts a mirror's following partitions in the whole cluster.
func followingPartitions(image *meta.Image, mirror string) (n int) {
	for topic := range image.Topics.All() {
		if topic.MirroredBy(mirror) && topic.Mirror.Phase == model.MirrorFollowing {
			n += len(topic.Partitions)
		}
	}
	return n
}

// changed returns a channel that the next broadcast closes.
func (s *Service) changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.changed == nil {
		s.mu.changed = make(chan struct{})
	}
	return s.mu.changed
}

func (s *Service) broadcast() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.changed != nil {
		close(s.mu.changed)
		s.mu.changed = nil
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// led yields the open partitions of following topics that this node leads in an image.
func (s *Service) led(image *meta.Image) iter.Seq2[*meta.Topic, *partition.Partition] {
	return func(yield func(*meta.Topic, *partition.Partition) bool) {
		if image.Mirrors.Len() == 0 {
			return
		}
		for topic := range image.Topics.All() {
			if topic.Mirror == nil || topic.Mirror.Phase != model.MirrorFollowing {
				continue
			}
			for n := range topic.Partitions {
				if topic.Partitions[n].Leader != s.Relay.Node {
					continue
				}
				if p := s.Relay.Partitions.Find(topic.ID, model.Partition(n)); p != nil && !yield(topic, p) {
					return
				}
			}
		}
	}
}
