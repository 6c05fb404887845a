package console_test

import (
	"compress/gzip"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestFilesAreCompressedAndRevalidated(t *testing.T) {
	b := open(t, consoleconfig.Config{}, noBroker)
	plain := b.ask("GET /console/app.js", "")
	z, err := gzip.NewReader(b.ask("GET /console/app.js", "", header("Accept-Encoding", "br, gzip")).Body)
	require.NoError(t, err)
	if unpacked, _ := io.ReadAll(z); string(unpacked) != plain.Body.String() {
		t.Error("the compressed file differs")
	}
	known := header("If-None-Match", plain.Header().Get("ETag"))
	b.expect(b.ask("GET /console/app.js", "", known), 304, "")
	b.expect(b.ask("GET /", "", known), 200, "console/app.js")
	b.expect(b.ask("POST /", ""), 405, "")
	b.expect(b.ask("GET /console/../files.go", ""), 404, "")
	policy := b.ask("GET /", "").Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") ||
		strings.Contains(policy, "unsafe") {
		t.Errorf("policy %q", policy)
	}
}

func TestOnlyBrowsersGetTheConsoleAtTheRoot(t *testing.T) {
	address := brokertest.Start(t, t.TempDir()).ConsoleURL()
	for accept, want := range map[string]string{"text/html,*/*": "console/app.js", "*/*": "/metrics"} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
		r.Header.Set("Accept", accept)
		response, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), want) {
			t.Errorf("Accept %s: %s", accept, body)
		}
		response.Body.Close()
	}
}
