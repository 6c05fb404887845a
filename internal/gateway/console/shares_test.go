package console_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// another returns a browser with its own cookies.
func (b *browser) another() *browser {
	other := *b
	other.cookies = maps.Clone(b.cookies)
	return &other
}

func TestOneUserLeavesRoomForOthers(t *testing.T) {
	address, setPassword := securedBroker(t)
	setPassword("ann", "secret", kadm.ScramSha512)
	ann := open(t, withPasswords(), address)
	root, begun := ann.another(), make(chan struct{}, 100)
	hold := func(ctx context.Context, c endpoint.Call) (int, error) {
		if c.Principal == "User:ann" {
			begun <- struct{}{}
			<-ctx.Done()
		}
		return 0, nil
	}
	ann.console.SetRoutes(endpoint.Get("page", hold),
		endpoint.Post("change", func(ctx context.Context, c endpoint.Call, _ struct{}) (int, error) { return hold(ctx, c) }),
		endpoint.Stream("tail", func(ctx context.Context, c endpoint.Call, _ func(any) error) error {
			_, err := hold(ctx, c)
			return err
		}))
	ann.expect(ann.logIn("ann", "secret"), 200, "")
	root.expect(root.logIn("root", "secret"), 200, "")
	var holding sync.WaitGroup
	defer holding.Wait()
	defer ann.console.Close()
	take := func(request string, n int) {
		for range n {
			holding.Go(func() { ann.another().ask(request, "{}") })
			<-begun
		}
	}
	take("GET tail", 4)
	gone, leave := context.WithCancel(t.Context())
	leave() // so that the request does not wait for a slot
	ann.expect(ann.another().ask("GET tail", "", func(r *http.Request) { *r = *r.WithContext(gone) }), 429, "4 of one user")
	take("POST change", 2)
	take("GET page", 6)
	ann.expect(ann.another().ask("GET page", ""), 503, "You have 12 requests")
	for _, request := range []string{"GET tail", "POST change", "GET page"} {
		root.expect(root.ask(request, "{}"), 200, "")
	}
}

func TestAProducerQuotaHoldsAcrossSessions(t *testing.T) {
	address, _ := securedBroker(t)
	ctx := brokertest.Context(t)
	admin := brokertest.Client(t, address, kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism())).Admin
	_, err := admin.CreateTopic(ctx, 1, 1, nil, "t")
	require.NoError(t, err)
	_, err = admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("root")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 100}},
	}})
	require.NoError(t, err)
	b := open(t, withPasswords(), address)
	produce := func() *httptest.ResponseRecorder {
		b.expect(b.logIn("root", "secret"), 200, "")
		return b.ask("POST records/produce", fmt.Sprintf(`{"topic":"t","value":"%s"}`, slices.Repeat([]byte("AAAA"), 20_000)))
	}
	b.expect(produce(), 200, `"offset":0`)
	b.expect(produce(), 429, "producer_byte_rate")
}
