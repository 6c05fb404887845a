package relay

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

type greeting struct{ Name string }

// wire passes requests to a handler, and records the last exchange.
type wire struct {
	handle            func(context.Context, []byte) ([]byte, error)
	to                model.NodeID
	kind              peer.Kind
	request, response []byte
}

func (w *wire) Request(ctx context.Context, to model.NodeID, kind peer.Kind, body []byte) (_ []byte, err error) {
	w.to, w.kind, w.request = to, kind, body
	w.response, err = w.handle(ctx, body)
	return w.response, err
}

var errNameless = errors.New("no name")

// greeter returns a call of node 1, whose network leads to the same call.
func greeter(format Format[greeting, string]) (Call[greeting, string], *wire) {
	w := new(wire)
	c := Call[greeting, string]{
		Relay: &Relay{Node: 1, Network: w}, Kind: 7, Format: format,
		Serve: func(_ context.Context, g greeting) (string, error) {
			if g.Name == "" {
				return "", errNameless
			}
			return "hello " + g.Name, nil
		},
	}
	w.handle = c.Handle
	return c, w
}

func TestFormatsAddNoBytesOfTheirOwn(t *testing.T) {
	gobOf := func(v any) string {
		var body bytes.Buffer
		require.NoError(t, gob.NewEncoder(&body).Encode(v))
		return body.String()
	}
	binary := Binary(
		func(g greeting) []byte { return []byte(g.Name) }, func(b []byte) (greeting, error) { return greeting{string(b)}, nil },
		func(s string) []byte { return []byte(s[:6]) }, func(g greeting, b []byte) (string, error) { return string(b) + g.Name, nil },
	)
	for name, want := range map[string]struct {
		format            Format[greeting, string]
		request, response string
	}{
		"JSON":   {JSON[greeting, string](), `{"Name":"x"}`, `"hello x"`},
		"gob":    {Gob[greeting, string](), gobOf(greeting{"x"}), gobOf("hello x")},
		"binary": {binary, "x", "hello "},
	} {
		c, w := greeter(want.format)
		if got, err := c.Send(t.Context(), 2, greeting{"x"}); got != "hello x" || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if w.to != 2 || w.kind != 7 || string(w.request) != want.request || string(w.response) != want.response {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestACallToThisNodeIsNotEncoded(t *testing.T) {
	c, w := greeter(Format[greeting, string]{})
	if got, err := c.Send(t.Context(), 1, greeting{"x"}); got != "hello x" || err != nil || w.request != nil {
		t.Errorf("%q, %v; sent %q", got, err, w.request)
	}
}

func TestACallReportsFailures(t *testing.T) {
	c, w := greeter(JSON[greeting, string]())
	for node, want := range map[model.NodeID]error{1: errNameless, 2: errNameless, model.NoNode: errNoLeader} {
		if _, err := c.Send(t.Context(), node, greeting{}); !errors.Is(err, want) {
			t.Errorf("node %d: %v", node, err)
		}
	}
	if _, err := c.Handle(t.Context(), []byte("{")); err == nil || errors.Is(err, errNameless) {
		t.Errorf("a torn request: %v", err)
	}
	w.handle = func(context.Context, []byte) ([]byte, error) { return []byte("{"), nil }
	if _, err := c.Send(t.Context(), 2, greeting{"x"}); err == nil {
		t.Error("a torn response is accepted")
	}
}

// The partition has moved to node 3, and neither this node nor node 2 answers.
func TestAskLeavesOnlyAnotherNodeThatWasReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, w := greeter(JSON[greeting, string]())
		c.Serve = func(ctx context.Context, _ greeting) (string, error) { <-ctx.Done(); return "", ctx.Err() }
		c.Relay.AwaitImage = func(context.Context, func(*meta.Image) bool) (*meta.Image, error) { return ledBy(t, 3), nil }
		w.handle = c.Handle
		for leader, want := range map[model.NodeID]error{1: context.DeadlineExceeded, 2: context.Canceled} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			if _, err := c.Ask(ctx, Target{Topic: model.TopicID{1}, Leader: leader}, greeting{}); !errors.Is(err, want) {
				t.Errorf("node %d: %v", leader, err)
			}
			cancel()
		}
	})
}
