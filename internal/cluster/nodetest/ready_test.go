package nodetest_test

import (
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// The controller may confirm a heartbeat before the node has published the metadata that unfences it. A node that is ready
// must not tell clients that it is down.
func TestReadyNodeIsUnfencedInItsOwnMetadata(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), "127.0.0.1:"+brokertest.FreePort(t)
	for run := range 20 {
		b := brokertest.Start(t, dir, "node.id=1", "raft.addr="+address, "peers=1@"+address, "bootstrap=true", brokertest.LongSessionTimeout)
		if self := b.Image().Brokers.ByID(1); self.Fenced {
			t.Fatalf("start %d: the node is ready, and its metadata has it fenced", run)
		}
		if run == 0 {
			b.Client().CreateTopic("wide", 100, 1)
		}
		b.Stop()
	}
}
