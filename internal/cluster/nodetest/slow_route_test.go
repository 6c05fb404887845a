package nodetest_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Each node is far away in turn, so one of them is the active controller then. The others' leases run out, and they go on by their backing.
func TestADistantControllerFencesNobody(t *testing.T) {
	for _, delay := range []time.Duration{145 * time.Millisecond, 220 * time.Millisecond, 400 * time.Millisecond} {
		virtual.Run(t, fmt.Sprint(delay), func(t *testing.T) {
			log := new(logtest.Buffer)
			cluster := virtual.StartCluster(t, log.Logger(slog.LevelInfo), nil)
			client := cluster.Client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
			client.EnsureTopic("t", 3, 3)
			elected := log.Count("state=Leader")
			for node := 1; node <= 3; node++ {
				cluster.SetDelay(node, delay)
				for began := time.Now(); time.Since(began) < 15*time.Second; {
					client.Write("t", "record")
				}
				cluster.SetDelay(node, 0)
			}
			raftMayElect := 2*delay > 700*time.Millisecond // a round trip outlasts its election timeout
			if log.Count("Node is down") > 0 || log.Count("state=Leader") > elected && !raftMayElect {
				t.Error(log.String())
			}
		})
	}
}
