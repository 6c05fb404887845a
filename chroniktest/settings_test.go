package chroniktest_test

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/chroniktest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func freeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}

// call sends an HTTP request that must succeed, and returns the response's body.
func call(t *testing.T, method, url, body string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	require.NoError(t, err)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s, %v: %s", method, url, response.Status, err, text)
	}
	return string(text)
}

func TestRecordsAreWrittenAndReadOverHTTP(t *testing.T) {
	address := freeAddress(t)
	chroniktest.Start(t, chroniktest.Setting("http.addr", address)).CreateTopic("orders", 1)
	call(t, http.MethodPost, "http://"+address+"/v3/clusters/any/topics/orders/records", `{"value": {"type": "STRING", "data": "paid"}}`)
	if read := call(t, http.MethodGet, "http://"+address+"/topics/orders/partitions/0/records?offset=0", ""); !strings.Contains(read, "paid") {
		t.Errorf("read %s", read)
	}
}

func TestSettingsAboutMembershipThatChangeNothingAreAccepted(t *testing.T) {
	t.Parallel()
	for setting, sizes := range map[string][]int{
		"process.roles=broker,controller": {1, 3}, "process.roles=broker": {3}, "zookeeper.connect=localhost:1": {1, 3},
		"zookeeper.connect=localhost:1,localhost:2": {3}, "controller.quorum.bootstrap.servers=localhost:1": {3},
	} {
		name, value, _ := strings.Cut(setting, "=")
		for _, nodes := range sizes {
			t.Run(setting, func(t *testing.T) {
				o := startOrders(t, chroniktest.Nodes(nodes), chroniktest.Setting(name, value))
				o.write(o.cluster.Addrs()...)
			})
		}
	}
}

func TestTheRegistryOutlastsANode(t *testing.T) {
	t.Parallel()
	cluster := chroniktest.Start(t, chroniktest.Nodes(3))
	cluster.Kill(1)
	call(t, http.MethodGet, cluster.RegistryURL()+"/subjects", "")
}

// A killed node's disk fails, and a node with a failed disk would wait 65 s for the next scrape.
func TestAKilledNodeDoesNotWaitForAScrape(t *testing.T) {
	address := freeAddress(t)
	cluster := chroniktest.Start(t, chroniktest.Setting("admin.addr", address))
	cluster.CreateTopic("orders", 1)
	call(t, http.MethodGet, "http://"+address+"/metrics", "")
	killed := make(chan struct{})
	go func() {
		defer close(killed)
		cluster.Kill(1)
	}()
	select {
	case <-killed:
	case <-time.After(time.Minute):
		t.Error("the node is still running")
	}
}
