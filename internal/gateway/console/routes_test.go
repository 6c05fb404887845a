package console_test

import (
	"net/http"
	"testing"

	"github.com/chronik/chronik/internal/gateway/console"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Metadata and FindCoordinator can create topics. A link to a read-only console must not.
func TestGETRoutesCreateNoTopic(t *testing.T) {
	node := brokertest.Start(t, t.TempDir())
	b := open(t, anonymous(consoleconfig.Anonymous{}), node.Addr)
	b.expect(b.ask("GET group?group=x", ""), http.StatusNotFound, "no such group")
	for _, route := range console.Routes() {
		if route.Method != http.MethodGet {
			continue
		}
		b.ask("GET "+route.Path+"?topic=x&group=x&id=x&kind=topic&name=x&partition=0&offset=0&to=start", "")
		if topics, err := node.Client().Admin.ListTopicsWithInternal(brokertest.Context(t)); err != nil || len(topics) > 0 {
			t.Fatalf("after %s: topics %v, %v", route.Path, topics.Names(), err)
		}
	}
}
