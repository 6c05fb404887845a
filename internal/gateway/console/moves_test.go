package console_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// awaitAnswer repeats a GET until it succeeds, and its answer passes a check.
func awaitAnswer[T any](b *browser, path string, passes func(T) bool) (answer T) {
	b.t.Helper()
	require.Eventually(b.t, func() error {
		var now T
		w := b.ask("GET "+path, "")
		if w.Code != http.StatusOK || json.Unmarshal(w.Body.Bytes(), &now) != nil || !passes(now) {
			return fmt.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
		answer = now
		return nil
	})
	return answer
}

func postJSON(b *browser, route, body string, args ...any) *httptest.ResponseRecorder {
	return b.ask("POST "+route, fmt.Sprintf(body, args...), header("Content-Type", "application/json"),
		header("Origin", "http://localhost:19092"))
}

type shownPlan struct {
	Cordons    bool
	Partitions int
	Bytes      int64
	Digest     string
}

type shownMoves struct {
	Nodes []struct {
		Cordoned          bool
		Replicas, Leaving int
	}
	Progress struct {
		Bytes int64
		Left  int64 `json:"left_bytes"`
	}
	Throttle *nodeinfo.Throttle
}

func TestADrainIsKeptByTheCluster(t *testing.T) {
	c := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, "log.dir.reserve.bytes=0")
	writable := anonymous(consoleconfig.Anonymous{Changes: true})
	b := open(t, writable, c.Nodes[0].Addr)
	b.expect(postJSON(b, "topic/create", `{"name":"t","partitions":1,"replicas":1}`), http.StatusOK, "")
	// Each record is a batch, and the lowest throttle passes one in ten seconds.
	producer := c.Client(kgo.ProducerBatchMaxBytes(32<<10), kgo.ProducerBatchCompression(kgo.NoCompression()))
	var records []*kgo.Record
	for range 60 {
		records = append(records, &kgo.Record{Topic: "t", Value: make([]byte, 20<<10)})
	}
	producer.Send(records...)
	require.Until(t, "node 1 knows the topic", func() bool { return c.Nodes[0].Image().Topics.ByName("t") != nil })
	id := c.Nodes[0].Image().Topics.ByName("t").Partitions[0].Replicas[0]
	path := fmt.Sprint("moves/plan?node=", id)
	start := func(cordons bool, throttle int) shownPlan {
		t.Helper()
		p := awaitAnswer(b, path, func(p shownPlan) bool { return p.Cordons == cordons && p.Partitions == 1 && p.Bytes > 60*20<<10 })
		b.expect(postJSON(b, "moves/start", `{"node":%d,"throttle":%d,"digest":%q}`, id, throttle, p.Digest), http.StatusOK, "")
		return p
	}

	b.expect(postJSON(b, "moves/start", `{"node":%d,"digest":"stale"}`, id), http.StatusConflict, "Nothing was changed")
	planned := start(true, 1)
	b.console.Close()
	b = open(t, writable, c.Nodes[0].Addr)
	awaitAnswer(b, "overview", func(o shownMoves) bool {
		n := o.Nodes[id-1]
		return n.Cordoned && n.Leaving == 1 && o.Progress.Bytes == planned.Bytes && o.Progress.Left > 0 &&
			o.Throttle != nil && *o.Throttle == nodeinfo.Throttle{BytesPerSecond: 1, Topics: 1}
	})
	b.expect(b.ask("GET moves/plan", ""), http.StatusConflict, "being reassigned already (t-0)")

	b.expect(postJSON(b, "moves/cancel", "{}"), http.StatusOK, `"partitions":1`)
	awaitAnswer(b, "overview", func(o shownMoves) bool {
		return o.Nodes[id-1].Leaving == 0 && o.Nodes[id-1].Replicas == 1 && o.Throttle != nil
	})
	b.expect(postJSON(b, "moves/unthrottle", "{}"), http.StatusOK, "")
	awaitAnswer(b, "overview", func(o shownMoves) bool { return o.Throttle == nil })

	start(false, 0)
	awaitAnswer(b, "overview", func(o shownMoves) bool { return o.Nodes[id-1].Replicas == 0 })
	awaitAnswer(b, "changes", func(a struct{ Changes []nodeinfo.Change }) bool {
		count := func(what string) int {
			other := func(c nodeinfo.Change) bool { return c.What != what || c.Client != "chronik-console" }
			return len(slices.DeleteFunc(slices.Clone(a.Changes), other))
		}
		return count("Partitions reassigned") == 3 && count("Setting altered") > 1
	})

	for node := range c.Nodes {
		awaitAnswer(b, fmt.Sprint("node/load?node=", node+1), func(a struct{ Load *nodeinfo.Load }) bool {
			return a.Load != nil && a.Load.Cores > 0 && slices.Max(a.Load.Fsync.Counts) > 0
		})
	}
	b.expect(b.ask("GET node/load?node=9", ""), http.StatusOK, `"load":null,"silent":[9]`)
}

func TestARefusedDrainChangesNothing(t *testing.T) {
	node := brokertest.Start(t, t.TempDir(), "node.id=1", "authorizer.class.name="+settings.StandardAuthorizer,
		"allow.everyone.if.no.acl.found=true")
	b := open(t, anonymous(consoleconfig.Anonymous{Changes: true}), node.Addr)
	admin, ctx := node.Client().Admin, brokertest.Context(t)
	b.expect(postJSON(b, "topic/create", `{"name":"t"}`), http.StatusOK, "")
	b.expect(b.ask("GET moves/plan?node=1", ""), http.StatusConflict, "chronik node replace 1 NEW")
	b.expect(postJSON(b, "moves/start", `{"node":1,"throttle":5}`), http.StatusConflict, "can take the replicas of t-0")
	b.expect(postJSON(b, "moves/start", `{"node":1,"throttle":-5}`), http.StatusBadRequest, "positive")
	b.expect(postJSON(b, "node/cordon", `{"node":7,"cordoned":true}`), http.StatusConflict, "no node 7")
	b.expect(postJSON(b, "node/cordon", `{"cordoned":true}`), http.StatusBadRequest, "Name a node")
	b.expect(b.ask("GET moves/plan?node=-1", ""), http.StatusBadRequest, "Name a node")

	reader := open(t, anonymous(consoleconfig.Anonymous{}), node.Addr)
	reader.expect(reader.ask("GET moves/plan", ""), http.StatusOK, `"partitions":0`)
	for _, route := range []string{"node/cordon", "moves/start", "moves/cancel", "moves/unthrottle"} {
		reader.expect(postJSON(reader, route, `{"node":1,"cordoned":true}`), http.StatusForbidden, "read-only")
	}

	_, err := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:ANONYMOUS").AllowHosts().Clusters().
		Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral))
	require.NoError(t, err)
	b.expect(postJSON(b, "moves/start", `{"node":1}`), http.StatusForbidden, "ALTER on the cluster")
	b.expect(postJSON(b, "node/cordon", `{"node":1,"cordoned":true}`), http.StatusForbidden, "ALTER_CONFIGS on the cluster")
	b.expect(postJSON(b, "moves/unthrottle", "{}"), http.StatusForbidden, "ALTER_CONFIGS on the cluster")
	if node.Image().Cordoned(1) {
		t.Error("the node is cordoned")
	}
}
