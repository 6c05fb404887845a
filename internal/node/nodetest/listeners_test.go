package nodetest_test

import (
	"net"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// TestClientIsToldTheAddressThatItCameInBy: with auto, by every address of this machine.
func TestClientIsToldTheAddressThatItCameInBy(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "advertised.addr=auto", "offsets.topic.num.partitions=1")
	first, port, err := net.SplitHostPort(b.Addr)
	require.NoError(t, err)
	for _, host := range []string{"127.0.0.1", first} {
		addr := net.JoinHostPort(host, port)
		expectAdvertised(t, addr, addr)
	}
}

// Each listener tells its clients the address that was advertised for it, in
// every answer that names a broker.
func TestEachListenerAdvertisesItsOwnAddress(t *testing.T) {
	t.Parallel()
	inside, outside := "127.0.0.1:"+brokertest.FreePort(t), "127.0.0.1:"+brokertest.FreePort(t)
	brokertest.Start(t, t.TempDir(),
		"listeners=INSIDE://"+inside+",OUTSIDE://"+outside,
		"advertised.listeners=INSIDE://inside.example:1001,OUTSIDE://outside.example:1002",
		"listener.security.protocol.map=INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT",
		"offsets.topic.num.partitions=1")
	expectAdvertised(t, inside, "inside.example:1001")
	expectAdvertised(t, outside, "outside.example:1002")
}

// expectAdvertised asserts that every response that names the broker gives a client of listener the address want.
func expectAdvertised(t *testing.T, listener, want string) {
	t.Helper()
	c := (&brokertest.Broker{Addr: listener}).Raw(t)
	check := func(api, host string, port int32) {
		t.Helper()
		if got := net.JoinHostPort(host, strconv.Itoa(int(port))); got != want {
			t.Errorf("%s on %s names %s, want %s", api, listener, got, want)
		}
	}
	metadata := c.Ask(kmsg.NewPtrMetadataRequest()).(*kmsg.MetadataResponse)
	check("Metadata", metadata.Brokers[0].Host, metadata.Brokers[0].Port)
	cluster := c.Ask(kmsg.NewPtrDescribeClusterRequest()).(*kmsg.DescribeClusterResponse)
	check("DescribeCluster", cluster.Brokers[0].Host, cluster.Brokers[0].Port)
	coordinator := c.Ask(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}).(*kmsg.FindCoordinatorResponse)
	check("FindCoordinator", coordinator.Host, coordinator.Port)
}
