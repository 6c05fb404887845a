package console_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// endless returns the stream route "tail". It sends one line, signals begun, and blocks until it is cancelled.
func endless(begun chan<- struct{}) endpoint.Route {
	return endpoint.Stream("tail", func(ctx context.Context, _ endpoint.Call, send func(any) error) error {
		err := send(1)
		begun <- struct{}{}
		<-ctx.Done()
		return err
	})
}

func TestStreamsAreFewAndEndWithTheirReaderOrTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most = 12
		b, begun, ended := open(t, anonymous(consoleconfig.Anonymous{}), noBroker), make(chan struct{}), make(chan *httptest.ResponseRecorder)
		b.console.SetRoutes(endless(begun))
		start := func(ctx context.Context) {
			go func() { ended <- b.ask("GET tail", "", func(r *http.Request) { *r = *r.WithContext(ctx) }) }()
			<-begun
		}
		reader, leave := context.WithCancel(t.Context())
		start(reader)
		for range most - 1 {
			start(t.Context())
		}
		b.expect(b.ask("GET tail", ""), 429, "Stop one")
		leave()
		<-ended
		start(t.Context())
		<-time.After(6 * time.Second) // an empty line is due
		b.console.Close()
		for range most {
			b.expect(<-ended, 200, "1\n\n"+`{"error":"This node is stopping.`)
		}
	})
}

func TestAStreamThatFailsAtOnceHasAStatus(t *testing.T) {
	b := open(t, anonymous(consoleconfig.Anonymous{}), noBroker)
	b.console.SetRoutes(endpoint.Stream("tail",
		func(context.Context, endpoint.Call, func(any) error) error { return endpoint.NotFound("no topic") }))
	b.expect(b.ask("GET tail", ""), 404, "No topic.")
}
