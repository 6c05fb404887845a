package groups_test

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Whether the timeout ends a request or the pause before a retry depends on its length, so the test tries several.
func TestATimeoutNamesTheCoordinatorThatIsDown(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.StartCluster(t, slog.New(slog.DiscardHandler), nil, "offsets.topic.replication.factor=1")
		find := func(from *virtual.Node, timeout time.Duration) (coordinator int32, _ error) {
			o := from.Options()
			o.Timeout = timeout
			cluster, err := client.New(o)
			require.NoError(t, err)
			defer cluster.Close()
			_, err = groups.Client{Cluster: cluster, Timeout: timeout}.Find(t.Context(), "g")
			return cluster.FindGroupCoordinators(t.Context(), "g")["g"].NodeID, err
		}
		coordinator, err := find(c.Nodes[0], time.Minute)
		if !errors.Is(err, groups.ErrNoGroup) {
			t.Fatal(err)
		}
		c.Stop(int(coordinator))
		for _, timeout := range []time.Duration{3 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second} {
			if _, err := find(c.Nodes[coordinator%3], timeout); !errors.Is(err, kerr.CoordinatorNotAvailable) {
				t.Errorf("after %s: %v", timeout, err)
			}
		}
	})
}
