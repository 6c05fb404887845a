package nodetest_test

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestMirrorAlertsHaveSeries(t *testing.T) {
	t.Parallel()
	rules, err := os.ReadFile("../../../monitoring/alerts.yml")
	require.NoError(t, err)
	f := newFollowed(t, "admin.addr=127.0.0.1:0")
	require.NoError(t, f.write(f.source, "orders", 3))
	f.mirror(model.MirrorSpec{})
	names := append(regexp.MustCompile(`chronik_mirror_\w+`).FindAllString(string(rules), -1), "chronik_mirror_checkpoint_age_seconds")
	copied := regexp.MustCompile(`(?m)^chronik_mirror_bytes_total\{mirror="m",topic="orders"\} [1-9]`)
	require.Until(f.t, "the node serves "+strings.Join(names, ", "), func() bool {
		response, err := http.Get(strings.TrimSuffix(f.target.ConsoleURL(), "/") + "/metrics")
		require.NoError(t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return copied.Match(page) && !slices.ContainsFunc(names, func(name string) bool {
			return !strings.Contains(string(page), "\n"+name+`{mirror="m"`)
		})
	})
}
