package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"

	"github.com/chronik/chronik/internal/platform/tuning"
)

// inbound is an accepted link. Each node has one at a time: a newer link closes the older one, and begins only
// when the older one's reader has ended, so that messages stay in order.
type inbound struct {
	n     *Network
	conn  net.Conn
	from  Hello
	wake  chan struct{} // an answer is queued; capacity 1
	ended chan struct{} // closed when nothing is read any more

	mu struct {
		sync.Mutex
		answers []outgoing
		// requests are those whose answers the writer has not taken yet.
		requests map[uint64]context.CancelFunc
	}
}

// serveLink runs an accepted link until it ends.
func (n *Network) serveLink(ctx context.Context, conn net.Conn, from Hello) {
	in := &inbound{n: n, conn: conn, from: from, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	in.mu.requests = make(map[uint64]context.CancelFunc)
	defer close(in.ended)
	n.mu.Lock()
	older := n.mu.inbound[from.Node]
	n.mu.inbound[from.Node] = in
	n.mu.Unlock()
	if older != nil {
		n.drop(older.conn)
		<-older.ended
	}
	defer n.forget(in)
	if err := n.sendAcceptance(conn, &from); err != nil {
		n.logger.Debug("a connection to the cluster port was closed", "node", from.Node, "err", err)
		return
	}
	n.redialNow(from.Node)
	n.logger.Info("A node has connected", "node", from.Node, "incarnation", from.Incarnation)
	err := in.serve(ctx)
	if ctx.Err() != nil {
		return
	}
	n.logger.Info("A node's connection ended", "node", from.Node, "err", err)
	n.o.Handler.Lost(from.Node)
}

func (n *Network) forget(in *inbound) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mu.inbound[in.from.Node] == in {
		delete(n.mu.inbound, in.from.Node)
	}
}

// serve reads until the connection ends, and returns why.
func (in *inbound) serve(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed := make(chan error, 1)
	in.n.running.Go(func() { // safe: Run is still waiting for the calling goroutine
		failed <- in.write(ctx)
		in.n.drop(in.conn)
	})
	err := in.read(ctx)
	cancel()
	in.n.drop(in.conn)
	if why := <-failed; why != nil && errors.Is(err, net.ErrClosed) {
		return why
	}
	return err
}

func (in *inbound) read(ctx context.Context) error {
	r := newFrameReader(in.conn, BodyBytesMax)
	for {
		h, err := r.header()
		if err != nil {
			return err
		}
		if h.typ != frameHeartbeat && h.typ != frameMessage && h.typ != frameRequest && h.typ != frameCancel {
			return fmt.Errorf("%w: type %d from the dialer", errFrame, h.typ)
		}
		body, err := r.body(h, nil)
		if err != nil {
			return err
		}
		switch h.typ {
		case frameMessage:
			in.n.o.Handler.Message(in.from.Node, h.kind, body)
		case frameRequest:
			if err := in.startRequest(ctx, h, body); err != nil {
				return err
			}
		case frameCancel:
			in.cancel(h.id)
		default:
		}
	}
}

// startRequest serves a request on a new goroutine.
func (in *inbound) startRequest(ctx context.Context, h header, body []byte) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if _, twice := in.mu.requests[h.id]; twice || len(in.mu.requests) >= requestsMax {
		return fmt.Errorf("%w: request %d is one too many", errFrame, h.id)
	}
	ctx, cancel := context.WithCancel(ctx)
	in.mu.requests[h.id] = cancel
	in.n.running.Go(func() { // safe: Run is still waiting for the reader
		tuning.GrowStack()
		defer cancel()
		answer, err := in.n.o.Handler.Request(ctx, in.from.Node, h.kind, body)
		if err == nil && len(answer) > BodyBytesMax {
			err = fmt.Errorf("%w: an answer of %d bytes", ErrTooLarge, len(answer))
		}
		in.answer(h.id, answer, err)
	})
	return nil
}

func (in *inbound) cancel(id uint64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if cancel := in.mu.requests[id]; cancel != nil {
		cancel()
	}
}

// failureBytesMax bounds the text of an error that is sent.
const failureBytesMax = 32 << 10

func (in *inbound) answer(id uint64, body []byte, err error) {
	f := outgoing{header: header{typ: frameAnswer, id: id, body: len(body)}, body: body}
	if err != nil {
		text := err.Error()
		f.body = []byte(text[:min(len(text), failureBytesMax)])
		f.header = header{typ: frameFailure, id: id, body: len(f.body)}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.mu.answers = append(in.mu.answers, f)
	signal(in.wake)
}

// take swaps the queued answers for the empty batch. Their requests stop counting against requestsMax now, since
// the sender may send a new request as soon as it sees an answer.
func (in *inbound) take(batch []outgoing) []outgoing {
	in.mu.Lock()
	defer in.mu.Unlock()
	batch, in.mu.answers = in.mu.answers, batch
	for i := range batch {
		delete(in.mu.requests, batch[i].id)
	}
	return batch
}

// write writes answers and heartbeats until ctx ends, and then returns nil.
func (in *inbound) write(ctx context.Context) error {
	w := newFrameWriter(in.conn)
	beat := newHeartbeatTimer()
	defer beat.stop()
	var batch []outgoing
	for {
		batch = in.take(batch[:0])
		if len(batch) > 0 {
			beat.wrote()
		} else {
			select {
			case <-in.wake:
				runtime.Gosched() // let other runnable goroutines add to this write (ADR 25)
				continue
			case <-beat.due():
				beat.rearm()
				if !beat.needed() {
					continue
				}
				batch = append(batch, outgoing{typ: frameHeartbeat})
			case <-ctx.Done():
				return nil
			}
		}
		if err := writeAll(w, batch); err != nil {
			return err
		}
		clear(batch)
	}
}
