package peer

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestWhatBecomesOfARequest(t *testing.T) {
	where := new(addresses)
	a := startHost(t, hostOptions{node: 1, where: where})
	ask := func(ctx context.Context, kind Kind) error {
		_, err := a.Request(ctx, 2, kind, []byte("q"))
		return err
	}
	if err := ask(t.Context(), 1); !errors.Is(err, ErrNotSent) {
		t.Errorf("the address is not known: %v", err)
	}
	where.set(2, reservedAddress(t))
	if err := ask(t.Context(), 1); !errors.Is(err, ErrNotSent) || !strings.Contains(err.Error(), "refused") {
		t.Errorf("nobody listens: %v", err)
	}

	begun, ended := make(chan struct{}), make(chan error)
	b := startHost(t, hostOptions{node: 2, where: where, handler: newRecorder()})
	b.got.onRequest(func(ctx context.Context, _ model.NodeID, _ Kind, _ []byte) ([]byte, error) {
		begun <- struct{}{}
		<-ctx.Done()
		ended <- context.Cause(ctx)
		return nil, ctx.Err()
	})
	ctx, cancel := context.WithCancel(t.Context())
	asked := make(chan error, 1)
	go func() { asked <- ask(ctx, 1) }()
	<-begun
	cancel()
	if err := <-asked; !errors.Is(err, ErrLost) || !errors.Is(err, context.Canceled) {
		t.Errorf("the caller cancelled: %v", err)
	}
	<-ended // the handler has heard of it

	go func() { asked <- ask(t.Context(), 1) }()
	<-begun
	go b.stop()
	if err := <-asked; !errors.Is(err, ErrLost) {
		t.Errorf("the node stopped: %v", err)
	}
	<-ended // only now, or the handler's error could be sent as an answer before the connection is closed
	a.stop()
	if err := ask(t.Context(), 1); !errors.Is(err, ErrNotSent) || !errors.Is(err, ErrStopped) {
		t.Errorf("this node has stopped: %v", err)
	}
	if _, err := a.OpenStream(t.Context(), 2); err == nil {
		t.Error("a stream was opened")
	}
	a.Send(2, 1, nil) // goes nowhere
}

// A request that is cancelled before the node is reached is not sent, and frees its slot.
func TestARequestThatIsTakenBackIsNotSent(t *testing.T) {
	n := New(Options{Node: 1, Addresses: func(model.NodeID) []string { return nil }, Hello: func() Hello { return Hello{} }})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 * requestsMax {
		if _, err := n.Request(ctx, 2, 1, make([]byte, 100)); !errors.Is(err, ErrNotSent) || !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	if l := n.links()[0]; l.Queued+l.Unanswered > 0 {
		t.Errorf("%+v", l)
	}
	if _, err := n.Request(ctx, 2, 1, make([]byte, BodyBytesMax+1)); !errors.Is(err, ErrTooLarge) {
		t.Error(err)
	}
}

// Requests beyond the limit wait at the sender, so that a message which they depend on can pass them.
func TestRequestsDoNotHoldUpMessages(t *testing.T) {
	a, b := startPair(t)
	begun, release := make(chan struct{}, 2*requestsMax), make(chan struct{})
	b.got.onRequest(func(context.Context, model.NodeID, Kind, []byte) ([]byte, error) {
		begun <- struct{}{}
		<-release
		return nil, nil
	})
	asked := make(chan error, 2*requestsMax)
	for i := range cap(asked) {
		go func() {
			_, err := a.Request(t.Context(), 2, Kind(i%(requestsMax/requestsOfKindMax+1)), nil)
			asked <- err
		}()
	}
	for range requestsMax {
		<-begun
	}
	a.Send(2, 1, []byte("go on"))
	b.wantMessage(t, "go on")
	if n := len(begun); n > 0 {
		t.Errorf("%d requests too many were begun", n)
	}
	close(release)
	for range cap(asked) {
		require.NoError(t, <-asked)
	}
}

// Goal: a node's heartbeats arrive while any number of its other requests wait for a slow disk there.
func TestRequestsOfOneKindDoNotHoldUpOthers(t *testing.T) {
	a, b := startPair(t)
	const slow, heartbeat = 1, 2
	begun, release := make(chan struct{}, 2*requestsMax), make(chan struct{})
	b.got.onRequest(func(_ context.Context, _ model.NodeID, kind Kind, _ []byte) ([]byte, error) {
		if kind == slow {
			begun <- struct{}{}
			<-release
		}
		return nil, nil
	})
	var asked sync.WaitGroup
	for range 2 * requestsMax {
		asked.Go(func() {
			if _, err := a.Request(t.Context(), 2, slow, nil); err != nil {
				t.Error(err)
			}
		})
	}
	for range requestsOfKindMax {
		<-begun
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if _, err := a.Request(ctx, 2, heartbeat, nil); err != nil {
		t.Error(err)
	}
	close(release)
	asked.Wait()
}

// Goal: a node that reads nothing costs a bounded amount of memory.
func TestASlowNodeCostsABoundedQueue(t *testing.T) {
	a, b := startPair(t)
	b.got.messages = make(chan received) // nobody takes from it yet
	const count, size = 1000, 1 << 20
	body := make([]byte, size)
	for range count {
		a.Send(2, 1, body)
	}
	l := a.link(2)
	l.mu.Lock()
	bytes := l.mu.bytes
	l.mu.Unlock()
	if bytes > queueBytesMax+size {
		t.Errorf("%d bytes are queued", bytes)
	}
	dropped := a.links()[0].Dropped
	if dropped < count/2 {
		t.Errorf("%d were dropped", dropped)
	}
	for range count - dropped {
		if m := <-b.got.messages; len(m.body) != size {
			t.Fatal(len(m.body))
		}
	}
}

func TestTheQueueIsBounded(t *testing.T) {
	l := newLink(nil, 2)
	for range queueFramesMax {
		if !l.put(outgoing{}) {
			t.Fatal("the queue is full early")
		}
	}
	if l.put(outgoing{}) {
		t.Error("a frame too many is taken")
	}
	if l = newLink(nil, 2); !l.put(outgoing{body: make([]byte, queueBytesMax)}) || l.put(outgoing{body: make([]byte, 1)}) {
		t.Error("the byte limit is not queueBytesMax")
	}
}

func TestMessagesComeAgainAfterARestart(t *testing.T) {
	where, address := new(addresses), reservedAddress(t)
	a, b := startHost(t, hostOptions{node: 1, where: where}), startHost(t, hostOptions{node: 2, where: where, listen: address})
	a.Send(2, 1, []byte("first"))
	b.Send(1, 1, []byte("back"))
	<-b.got.messages
	<-a.got.messages
	b.stop()
	wantNext(t, a.got.lost, 2)
	if err := a.Probe(t.Context(), 2); !errors.Is(err, ErrRefused) {
		t.Errorf("nobody listens: %v", err)
	}
	b = startHost(t, hostOptions{node: 2, where: where, listen: address})
	if err := a.Probe(t.Context(), 2); err != nil {
		t.Error(err)
	}
	if _, err := a.Request(t.Context(), 2, 1, nil); err != nil {
		// The first may have found the old connection.
		if _, err = a.Request(t.Context(), 2, 1, nil); err != nil {
			t.Error(err)
		}
	}
	a.Send(2, 1, []byte("again"))
	b.wantMessage(t, "again")
	if err := a.Probe(t.Context(), 9); err == nil || errors.Is(err, ErrRefused) {
		t.Error(err)
	}
}

// Refused reports a node that refuses connections, until it answers again.
func TestWhoseProcessIsGoneIsKnown(t *testing.T) {
	where, address := new(addresses), reservedAddress(t)
	a, b := startHost(t, hostOptions{node: 1, where: where}), startHost(t, hostOptions{node: 2, where: where, listen: address})
	ask := func() error {
		_, err := a.Request(t.Context(), 2, 1, nil)
		return err
	}
	if err := ask(); err != nil || a.Refused(2) || a.Refused(3) {
		t.Fatalf("%v; refused: %t", err, a.Refused(2))
	}
	b.stop()
	for !a.Refused(2) {
		if err := ask(); err == nil {
			t.Fatal("one that has ended answers")
		}
	}
	startHost(t, hostOptions{node: 2, where: where, listen: address})
	for ask() != nil {
		if t.Context().Err() != nil {
			t.Fatal("it is not found again")
		}
	}
	if a.Refused(2) {
		t.Error("one that answers is thought to be gone")
	}
}
