package nodetest_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/relay"
	store "github.com/chronik/chronik/internal/coordinator/registry"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/registry"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
)

// outsider is a node that leads nothing. Its peer requests fail with sendErr, and it throttles every client by a second.
type outsider struct {
	registry.Access
	image, newest *meta.Image // a nil newest: there is no quorum
	sendErr       error
	sent          int
}

func (o *outsider) Request(ctx context.Context, _ model.NodeID, _ peer.Kind, body []byte) ([]byte, error) {
	if strings.Contains(string(body), "/subjects/slow") {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	o.sent++
	return nil, o.sendErr
}

func (*outsider) ChargeRequest(model.Principal, string, time.Duration) time.Duration {
	return time.Second
}

func (o *outsider) service() *registry.Service {
	return registry.New(registry.Options{
		Store: store.New(store.Options{Logger: slog.New(slog.DiscardHandler), Parse: formats.Parse}), Access: func() registry.Access { return o },
		Relay: &relay.Relay{
			Node: 99, Network: o, Image: func() *meta.Image { return o.image },
			AwaitImage: func(ctx context.Context, _ func(*meta.Image) bool) (*meta.Image, error) {
				<-ctx.Done()
				return o.image, ctx.Err()
			},
			Newest: func(context.Context) (*meta.Image, error) {
				if o.newest == nil {
					return o.image, errors.New("no quorum")
				}
				o.image = o.newest
				return o.image, nil
			},
		},
	})
}

func TestWithoutALeaderThereIsNoStaleAnswer(t *testing.T) {
	b, u := startRegistry(t)
	empty := b.Image()
	u.gets("POST /subjects/s/versions "+aString, `{"id":1}`)
	used := b.Image()
	b.Stop()
	f := func(o outsider, method, target string, code int, text string) (sent int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			const schemaOrConfig = `{"schema":"\"string\"","validateFields":true}`
			r, _ := o.service().Transport(t.Context(), rest.Request{Method: method, Target: target, Body: []byte(schemaOrConfig)})
			if registryCodeOf(r) != code || !strings.Contains(string(r.Body), text) {
				t.Errorf("%s %s: %s; want %d", method, target, r.Body, code)
			}
		})
		return o.sent
	}
	f(outsider{image: empty}, "GET", "/subjects", rest.NoLeader, "no quorum")
	f(outsider{image: empty, newest: used, sendErr: peer.ErrNotSent}, "GET", "/schemas/ids/1", rest.NoLeader, "not sent")
	f(outsider{image: used, sendErr: &peer.RemoteError{Node: 1, Text: "refused there"}}, "GET", "/subjects", rest.ForwardingFailed, "refused there")
	lost := outsider{image: used, sendErr: peer.ErrLost}
	if f(lost, "DELETE", "/subjects/s/versions/latest", rest.TimedOut, "may or may not") != 1 {
		t.Error("a DELETE that may have been carried out is repeated")
	}
	if f(lost, "POST", "/subjects/s/versions", rest.TimedOut, "may or may not") != 3 {
		t.Error("a registration is not repeated twice")
	}

	used.Topics.ByName(store.Topic).Internal = false
	f(outsider{image: used, newest: used}, "POST", "/subjects/s/versions", rest.NotPermitted, "a user's topic")
}

func TestSlowRequestsLeaveRoomOnTheWayToTheLeader(t *testing.T) {
	b, u := startRegistry(t)
	u.gets("POST /subjects/s/versions "+aString, `{"id":1}`)
	o := outsider{image: b.Image(), sendErr: &peer.RemoteError{Node: 1, Text: "refused there"}}
	b.Stop()
	synctest.Test(t, func(t *testing.T) {
		s, began := o.service(), time.Now()
		var slow sync.WaitGroup
		defer slow.Wait()
		flood := func(name string) {
			for range 100 {
				slow.Go(func() {
					s.Serve(t.Context(), registry.Caller{Principal: model.Principal{Name: name}}, rest.Request{Method: "POST", Target: "/subjects/slow"})
				})
			}
			synctest.Wait()
		}
		flood("ann")
		s.Transport(t.Context(), rest.Request{Method: "POST", Target: "/subjects/s"})
		flood("bob")
		flood("eve")
		s.Transport(t.Context(), rest.Request{Method: "GET", Target: "/schemas/ids/1"})
		if waited := time.Since(began); waited > 0 || o.sent != 2 {
			t.Errorf("%d requests were sent, after %v", o.sent, waited)
		}
	})
}

func TestAQuotaDelaysTheAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := new(outsider).service(), time.Now()
		s.Serve(t.Context(), registry.Caller{Principal: model.AnonymousPrincipal()}, rest.Request{Method: "GET", Target: "/"})
		if took := time.Since(began); took != time.Second || s.Stats() != (registry.Stats{Succeeded: 1}) {
			t.Error(took, s.Stats())
		}
	})
}
