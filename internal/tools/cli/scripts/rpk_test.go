package scripts

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/tools/cli"
)

func TestRpkFailsUntilTheClusterIsHealthy(t *testing.T) {
	var asked atomic.Int32
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"is_healthy":%t,"all_nodes":[0]}`, asked.Add(1) > 2)
	}))
	defer admin.Close()
	f := func(flags string, code int, want string) {
		t.Helper()
		var out strings.Builder
		args := strings.Fields("cluster health " + flags + admin.Listener.Addr().String())
		got := Run(t.Context(), &cli.Env{Out: &out, Err: io.Discard}, &cobra.Command{}, "rpk", args)
		if got != code || !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("%s exits with %d: %s", flags, got, &out)
		}
	}
	f("--api-urls=http://", 1, "Healthy: +false")
	f("--exit-when-healthy -X admin.hosts=", 0, "Healthy: +true")
	admin.Close()
	f("-X admin.hosts=", 1, "^$")
}
