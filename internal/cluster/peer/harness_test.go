package peer

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// addresses are where nodes listen.
type addresses struct {
	mu sync.Mutex
	of map[model.NodeID][]string
}

func (a *addresses) set(node model.NodeID, known ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.of == nil {
		a.of = make(map[model.NodeID][]string)
	}
	a.of[node] = known
}

func (a *addresses) get(node model.NodeID) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.of[node]
}

// one is a node's only address.
func (a *addresses) one(node model.NodeID) string { return a.get(node)[0] }

// received is what a handler was called with.
type received struct {
	from model.NodeID
	kind Kind
	body string
}

// recorder is a Handler that passes on what comes.
type recorder struct {
	messages chan received
	lost     chan model.NodeID
	rejected chan *Rejection
	request  atomic.Pointer[requestFunc]
	stream   atomic.Pointer[streamFunc]
}

type (
	requestFunc func(ctx context.Context, from model.NodeID, kind Kind, body []byte) ([]byte, error)
	streamFunc  func(ctx context.Context, from Hello, s *Stream)
)

func (r *recorder) onRequest(f requestFunc) { r.request.Store(&f) }
func (r *recorder) onStream(f streamFunc)   { r.stream.Store(&f) }

func newRecorder() *recorder {
	r := &recorder{
		messages: make(chan received, 10_000), lost: make(chan model.NodeID, 100), rejected: make(chan *Rejection, 100),
	}
	r.onRequest(func(context.Context, model.NodeID, Kind, []byte) ([]byte, error) { return nil, nil })
	r.onStream(func(context.Context, Hello, *Stream) {})
	return r
}

func (r *recorder) Message(from model.NodeID, kind Kind, body []byte) {
	r.messages <- received{from, kind, string(body)}
}

func (r *recorder) Request(ctx context.Context, from model.NodeID, kind Kind, body []byte) ([]byte, error) {
	return (*r.request.Load())(ctx, from, kind, body)
}

func (r *recorder) Stream(ctx context.Context, from Hello, s *Stream) {
	(*r.stream.Load())(ctx, from, s)
}
func (r *recorder) Lost(node model.NodeID) { r.lost <- node }

func (r *recorder) Rejected(_ model.NodeID, rejection *Rejection) {
	select {
	case r.rejected <- rejection:
	default:
	}
}

// host is a node of a test: a Network that runs on loopback.
type host struct {
	*Network
	got   *recorder
	node  model.NodeID
	hello Hello
	stop  func()
}

type hostOptions struct {
	node    model.NodeID
	where   *addresses
	check   func(Hello) *Rejection
	tls     *TLS
	handler *recorder
	listen  string  // default: any port
	memory  *memNet // if set, it replaces the sockets, and listen names the address
	// raft, if set, takes what arrives. Before Run is called ready is.
	raft  *raftHandler
	ready func(*Network)
}

func startHost(t testing.TB, o hostOptions) *host {
	t.Helper()
	if o.listen == "" {
		o.listen = "127.0.0.1:0"
	}
	var listener net.Listener
	if o.memory != nil {
		listener = o.memory.listen(o.listen)
	} else {
		var err error
		listener, err = net.Listen("tcp", o.listen)
		require.NoError(t, err)
		o.listen = listener.Addr().String()
	}
	o.where.set(o.node, o.listen)
	if o.handler == nil {
		o.handler = newRecorder()
	}
	h := &host{got: o.handler, node: o.node}
	var handler Handler = o.handler
	if o.raft != nil {
		o.raft.recorder = o.handler
		handler = o.raft
	}
	h.hello = Hello{ClusterID: "c", Directory: model.UUID{1, byte(o.node)}, Incarnation: model.NewUUID(), Voters: []model.NodeID{1, 2, 3}}
	h.Network = New(Options{
		Node: o.node, Listener: listener, Addresses: o.where.get, Hello: func() Hello { return h.hello }, CheckPeer: o.check,
		TLS: o.tls, Handler: handler, Logger: slog.New(slog.DiscardHandler),
	})
	if o.memory != nil {
		h.dial = o.memory.dial
	}
	if o.ready != nil {
		o.ready(h.Network)
	}
	h.run(t)
	h.awaitRun()
	return h
}

// awaitRun waits until Run has been called; before it, streams cannot be opened.
func (h *host) awaitRun() {
	for !h.spawn(func(context.Context) {}) {
		runtime.Gosched()
	}
}

type linkStats struct {
	Node               model.NodeID
	Connected          bool
	Queued, Unanswered int
	Dropped            int64
}

// links describes all links that were ever used, sorted by node.
func (n *Network) links() (all []linkStats) {
	n.mu.Lock()
	links := maps.Clone(n.mu.links)
	n.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(links)) {
		l := links[node]
		l.mu.Lock()
		all = append(all, linkStats{node, l.mu.connected, len(l.mu.queue), len(l.mu.calls), l.dropped.Load()})
		l.mu.Unlock()
	}
	return all
}

// run runs the network until h.stop is called or the test ends.
func (h *host) run(t testing.TB) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- h.Run(ctx) }()
	h.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("node %d: %v", h.node, err)
		}
	})
	t.Cleanup(h.stop)
}

// startPair starts nodes 1 and 2, which know each other's address.
func startPair(t testing.TB) (a, b *host) {
	t.Helper()
	where := new(addresses)
	return startHost(t, hostOptions{node: 1, where: where}), startHost(t, hostOptions{node: 2, where: where})
}

// mustOpenStream opens a stream to node 2, which is closed when the test ends.
func (h *host) mustOpenStream(t testing.TB) *Stream {
	t.Helper()
	s, err := h.OpenStream(t.Context(), 2)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

// reservedAddress returns an address at which nobody listens. No other test gets it, so it stays so while a node is down.
func reservedAddress(t *testing.T) string {
	t.Helper()
	port, err := nodes.FreePort()
	require.NoError(t, err)
	return fmt.Sprint("127.0.0.1:", port)
}

func listenLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", reservedAddress(t))
	require.NoError(t, err)
	return l
}

// wantNext checks the next value on a channel.
func wantNext[T comparable](t *testing.T, c <-chan T, want T) {
	t.Helper()
	if got := <-c; got != want {
		t.Errorf("received %v, want %v", got, want)
	}
}

func (h *host) wantMessage(t *testing.T, body string) {
	t.Helper()
	if m := <-h.got.messages; m.body != body {
		t.Errorf("received %+v, want the body %q", m, body)
	}
}
