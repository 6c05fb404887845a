package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// call is a request, from when it is queued until the other node has answered it or cannot receive it any more.
type call struct {
	id   uint64
	kind Kind
	done chan answer // capacity 1
	// sent and abandoned are guarded by link.mu. sent means that the request may have been written, abandoned that
	// nobody waits for the answer any more.
	sent, abandoned bool
}

type answer struct {
	body []byte
	err  error
}

var errQueueFull = errors.New("the send queue is full")

func notSent(cause error) error { return fmt.Errorf("%w: %w", ErrNotSent, cause) }
func lost(cause error) error    { return fmt.Errorf("%w: %w", ErrLost, cause) }

// request queues a request and waits for the answer.
func (l *link) request(ctx context.Context, kind Kind, body []byte) ([]byte, error) {
	c := &call{kind: kind, done: make(chan answer, 1)}
	if err := l.acquireSlots(ctx, c); err != nil {
		return nil, notSent(err)
	}
	if err := l.queueCall(c, kind, body); err != nil {
		l.releaseSlots(c)
		return nil, notSent(err)
	}
	select {
	case a := <-c.done:
		return a.body, a.err
	case <-ctx.Done():
		return l.abandon(c, ctx.Err())
	}
}

// acquireSlots waits until the limits of unanswered requests allow one more: first that of the call's kind, then
// that of the link.
func (l *link) acquireSlots(ctx context.Context, c *call) error {
	for i, slots := range []chan struct{}{l.slotsOf(c.kind), l.slots} {
		var err error
		select {
		case slots <- struct{}{}:
			continue
		case <-ctx.Done():
			err = ctx.Err()
		case <-l.stopped:
			err = ErrStopped
		}
		if i > 0 {
			<-l.slotsOf(c.kind)
		}
		return err
	}
	return nil
}

// releaseSlots makes room for another request.
func (l *link) releaseSlots(c *call) {
	<-l.slots
	<-l.slotsOf(c.kind)
}

func (l *link) queueCall(c *call, kind Kind, body []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.ended {
		return ErrStopped
	}
	l.mu.lastID++
	c.id = l.mu.lastID
	f := outgoing{header: header{typ: frameRequest, kind: kind, id: c.id, body: len(body)}, body: body, call: c}
	if !l.putLocked(f) {
		return errQueueFull
	}
	l.mu.calls[c.id] = c
	return nil
}

// abandon ends a call whose context has ended, unless its answer has just arrived.
func (l *link) abandon(c *call, cause error) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case a := <-c.done:
		return a.body, a.err
	default:
	}
	c.abandoned = true
	if c.sent {
		// The slots stay taken until the answer comes, since the other node counts the request until then.
		l.putLocked(outgoing{typ: frameCancel, id: c.id})
		return nil, lost(cause)
	}
	i := slices.IndexFunc(l.mu.queue, func(f outgoing) bool { return f.call == c })
	l.mu.bytes -= len(l.mu.queue[i].body)
	l.mu.queue = slices.Delete(l.mu.queue, i, i+1)
	delete(l.mu.calls, c.id)
	l.releaseSlots(c)
	return nil, notSent(cause)
}

// deliverAnswer passes an answer to the waiting caller. It returns false if no such request was sent.
func (l *link) deliverAnswer(id uint64, a answer) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.mu.calls[id]
	if c == nil || !c.sent {
		return false
	}
	delete(l.mu.calls, id)
	l.releaseSlots(c)
	if !c.abandoned {
		c.done <- a
	}
	return true
}

// fail drops the queued frames, and fails all unanswered calls.
func (l *link) fail(cause error) {
	l.mu.Lock()
	queue, calls := l.mu.queue, l.mu.calls
	l.mu.queue, l.mu.bytes, l.mu.calls = nil, 0, make(map[uint64]*call)
	for _, c := range calls {
		l.releaseSlots(c)
		switch {
		case c.abandoned:
		case c.sent:
			c.done <- answer{err: lost(cause)}
		default:
			c.done <- answer{err: notSent(cause)}
		}
	}
	l.mu.Unlock()
	dropAll(l, queue)
}

// end ends the link for good.
func (l *link) end() {
	l.mu.Lock()
	l.mu.ended = true
	l.mu.Unlock()
	close(l.stopped)
	l.fail(ErrStopped)
}
