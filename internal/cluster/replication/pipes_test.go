package replication

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// pipe is one stream; its ends are Streams.
type pipe struct {
	c                    *cluster
	link                 link
	shard                Shard
	toLeader, toFollower chan []byte
	closed               chan struct{}
	close                func()
}

func newPipe(c *cluster, l link) *pipe {
	p := &pipe{c: c, link: l, toLeader: make(chan []byte, 4), toFollower: make(chan []byte, 4), closed: make(chan struct{})}
	p.close = sync.OnceFunc(func() { close(p.closed) })
	return p
}

type end struct {
	*pipe
	atFollower bool
}

var errCut = errors.New("there is no connection")

// dial is Options.Dial.
func (n *node) dial(ctx context.Context, to model.NodeID, shard Shard) (Stream, error) {
	c, l := n.c, link{n.id, to}
	c.awaitReconnect(ctx, l)
	c.mu.Lock()
	defer c.mu.Unlock()
	leader := c.nodes[to]
	if c.cut[l] || leader == nil {
		return nil, errCut
	}
	p := newPipe(c, l)
	p.shard = shard
	if c.unsharded.Load() {
		p.shard = Shard{Count: 1}
	}
	c.pipes[l] = p
	go leader.streams.Serve(context.Background(), n.id, end{p, false})
	return end{p, true}, nil
}

// disconnect ends a node's streams, and lets it have no others.
func (c *cluster) disconnect(id model.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other := model.NodeID(1); other < 10; other++ {
		for _, l := range [...]link{{id, other}, {other, id}} {
			c.cut[l] = true
			if p := c.pipes[l]; p != nil {
				p.close()
			}
		}
	}
}

// connect undoes disconnect.
func (c *cluster) connect(id model.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other := model.NodeID(1); other < 10; other++ {
		delete(c.cut, link{id, other})
		delete(c.cut, link{other, id})
	}
}

// disconnectDuring disconnects a node while f runs. Its dials wait instead of failing, so its streams all open as soon
// as f returns. After connect, each would open after its own random backoff.
func (c *cluster) disconnectDuring(id model.NodeID, f func()) {
	reconnected := make(chan struct{})
	defer close(reconnected)
	c.mu.Lock()
	c.reconnected = reconnected
	c.mu.Unlock()
	c.disconnect(id)
	f()
	c.connect(id)
}

// awaitReconnect waits as long as disconnectDuring cuts a link.
func (c *cluster) awaitReconnect(ctx context.Context, l link) {
	c.mu.Lock()
	cut := c.cut[l]
	reconnected := c.reconnected
	c.mu.Unlock()
	if !cut || reconnected == nil {
		return
	}
	select {
	case <-reconnected:
	case <-ctx.Done():
	}
}

// Read implements Stream.
func (e end) Read([]byte) ([]byte, error) {
	in := e.toLeader
	if e.atFollower {
		in = e.toFollower
	}
	select {
	case frame := <-in:
		return frame, nil
	case <-e.closed:
		return nil, io.EOF
	}
}

// Write implements Stream.
func (e end) Write(frame []byte) error {
	// The select below chooses at random if the pipe is closed and has room, and so does the one in Read.
	select {
	case <-e.closed:
		return io.ErrClosedPipe
	default:
	}
	out := e.toFollower
	if e.atFollower {
		out = e.toLeader
	}
	frame = slices.Clone(frame)
	e.c.mu.Lock()
	tamper := e.c.tamper
	e.c.mu.Unlock()
	if tamper != nil {
		tamper(e.link, !e.atFollower, frame)
	}
	select {
	case out <- frame:
		return nil
	case <-e.closed:
		return io.ErrClosedPipe
	}
}

// TryWrite implements Stream.
func (e end) TryWrite(frame []byte) bool {
	out := e.toFollower
	if e.atFollower {
		out = e.toLeader
	}
	return len(out) < cap(out) && e.Write(frame) == nil
}

// Shard implements Stream.
func (e end) Shard() Shard { return e.shard }

// Close implements Stream.
func (e end) Close() { e.close() }

// Tests rely on disconnect: no frame that is written after it may arrive.
func TestClosedPipeCarriesNoFrame(t *testing.T) {
	p := newPipe(new(cluster), link{})
	p.close()
	for range 100 {
		if leader := (end{p, false}); leader.Write([]byte("late")) == nil || leader.TryWrite([]byte("late")) {
			t.Fatal("a closed pipe has accepted a frame")
		}
		if frame, err := (end{p, true}).Read(nil); err == nil {
			t.Fatalf("read %q from a closed pipe", frame)
		}
	}
}
