package schemaclient

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func echo(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/moved" {
		http.Redirect(w, r, "/", http.StatusFound)
		return
	}
	fmt.Fprintf(w, "%q", r.RequestURI+" "+r.Header.Get("Authorization"))
}

func TestToURLKeepsThePathAndLogsIn(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(echo))
	defer server.Close()
	ca, host := filepath.Join(t.TempDir(), "ca.pem"), server.Listener.Addr().String()
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	f := func(e External, target, want string) {
		t.Helper()
		e.CAFile, e.Dial = ca, func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != host {
				return nil, errors.New("it is down")
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		transport, err := ToURL(e)
		got := ""
		if err == nil {
			got, err = rest.Get[string](t.Context(), transport, target)
		}
		if got = fmt.Sprint(got, err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s; want %s", got, want)
		}
	}
	f(External{URL: server.URL + "/sr/", Token: "t"}, rest.SubjectPath("a/b")+"?x=1", "/sr/subjects/a%2Fb?x=1 Bearer t")
	f(External{URL: server.URL, User: "a", Password: "b"}, "/", "Basic YTpi")
	f(External{URL: "https://127.0.0.1:1, https://a:b@" + host}, "/", "Basic YTpi")
	f(External{URL: server.URL}, "/moved", "status 302")
	f(External{URL: "https://a:hunter2@127.0.0.1:1"}, "/", "at 127.0.0.1:1: it is down")
	f(External{URL: "a:hunter2@host"}, "/", "must look like")
}

// olderNode ignores tagged fields that it does not know.
type olderNode struct{}

func (olderNode) Request(_ context.Context, r kmsg.Request) (kmsg.Response, error) {
	return r.ResponseKind(), nil
}

func TestKafkaIsRecognized(t *testing.T) {
	if _, err := rest.Get[[]string](t.Context(), Over(olderNode{}), "/subjects"); !errors.Is(err, ErrUnsupported) {
		t.Error(err)
	}
}
