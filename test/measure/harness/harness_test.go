package harness

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

func TestReadBackFindsWhatWasLostSinceALoad(t *testing.T) {
	b, ctx := brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	c := &Cluster{Cluster: &cluster.Cluster{Nodes: []*cluster.Node{{Addr: b.Addr}}}, env: &Env{Progress: io.Discard}}
	for _, topic := range []string{"kept", "cut"} {
		_, err := c.Run(ctx, comparison.Shape{Topic: topic, Partitions: 1, RecordBytes: 100, Records: 10, Verify: true})
		require.NoError(t, err)
	}
	_, err := b.Client().Admin.DeleteRecords(ctx, kadm.Offsets{"cut": {0: {Topic: "cut", At: 3}}})
	require.NoError(t, err)
	if v, err := c.ReadBack(ctx); v.Acknowledged != 20 || v.Read != 17 || fmt.Sprint(err) != "cut: 3 acknowledged records are missing" {
		t.Errorf("%+v, %v", v, err)
	}
	if v, err := c.ReadBack(ctx); v.Read != 0 || err != nil {
		t.Errorf("the second time: %+v, %v", v, err)
	}
}

func TestMetricsAreReadBesideThoseWithLongerNames(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "# HELP syncs Syncs.\nsyncs_total 9e+0\nsyncs{disk=\"a b\"} 2\nsyncs{disk=\"c\"} 3.5\n")
	}))
	defer admin.Close()
	n := &cluster.Node{Addr: fmt.Sprint("127.0.0.1:", admin.Listener.Addr().(*net.TCPAddr).Port-nodes.AdminPortOffset)}
	for name, want := range map[string]float64{"syncs": 5.5, "syncs_total": 9, `syncs{disk="c"}`: 3.5, "sync": 0} {
		if sum, err := Sum(t.Context(), name, n, n); sum != 2*want || (err == nil) != (want > 0) {
			t.Errorf("%s of two nodes: %g, %v", name, sum, err)
		}
	}
}
