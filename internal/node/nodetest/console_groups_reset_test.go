package nodetest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/groups"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// groupsConsole is a broker whose topic t has ten records. Group g has read two.
type groupsConsole struct {
	*brokertest.Broker
	t    *testing.T
	ctx  context.Context
	call endpoint.Call
}

func newGroupsConsole(t *testing.T) groupsConsole {
	t.Parallel()
	w := groupsConsole{Broker: brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1"), t: t, ctx: brokertest.Context(t)}
	options := client.Options{Servers: []string{w.Addr}, Timeout: time.Minute}
	cluster, err := client.Open(w.ctx, options)
	require.NoError(w.t, err)
	t.Cleanup(cluster.Close)
	w.call = endpoint.Call{Cluster: cluster, Options: options, Node: 1}
	w.Client().CreateTopic("t", 1, 1)
	w.Client().SendCopies(10, kgo.Record{Topic: "t"})
	w.commit(2)
	return w
}

func offsetsAt(offset int64) kadm.Offsets {
	return kadm.Offsets{"t": {0: {Topic: "t", At: offset, LeaderEpoch: -1}}}
}

func (w groupsConsole) commit(offset int64) {
	require.NoError(w.t, w.call.Cluster.CommitAllOffsets(w.ctx, "g", offsetsAt(offset)))
}

type jsonObject = map[string]any

func (w groupsConsole) ask(path string, body jsonObject) (answer jsonObject, err error) {
	routes := groups.Routes()
	route := routes[slices.IndexFunc(routes, func(r endpoint.Route) bool { return r.Path == path })]
	sent, _ := json.Marshal(body)
	err = route.Serve(w.ctx, w.call, sent, func(v any) error {
		text, _ := json.Marshal(v)
		return json.Unmarshal(text, &answer)
	})
	return answer, err
}

// preview previews a reset, and returns the request body that would apply it.
func (w groupsConsole) preview(field, value string) jsonObject {
	w.t.Helper()
	w.call.Query = url.Values{"group": {"g"}, field: {value}}
	p, err := w.ask("group/reset-preview", nil)
	require.NoError(w.t, err)
	return jsonObject{"group": "g", field: value, "digest": p["digest"], "targets": []any{p["moves"].([]any)[0].(jsonObject)["to"]}}
}

// apply applies a reset, checks the status (0 for success) and the resulting offset, and returns the number to undo it by.
func (w groupsConsole) apply(order jsonObject, status int, offset int64) string {
	w.t.Helper()
	done, refused := w.ask("group/reset", order)
	now, err := w.call.Cluster.FetchOffsets(w.ctx, "g")
	require.NoError(w.t, err)
	if got := now["t"][0].At; got != offset || (refused == nil) != (status == 0) || refused != nil && endpoint.Status(refused) != status {
		w.t.Fatalf("offset %d, error %v; want %d and status %d", got, refused, offset, status)
	}
	return fmt.Sprint(done["undo"])
}

func TestAResetDoesWhatWasShownOrNothing(t *testing.T) {
	w := newGroupsConsole(t)
	shown := w.preview("to", "end")
	w.Client().Send(&kgo.Record{Topic: "t"})
	w.apply(shown, 0, 10)

	shown = w.preview("to", "start")
	w.commit(7)
	w.apply(shown, 409, 7)

	shown = w.preview("to", "start")
	_, err := w.call.Cluster.DeleteRecords(w.ctx, offsetsAt(1))
	require.NoError(w.t, err)
	w.apply(shown, 409, 7)
}

func TestEachOfManyResetsCanBeUndone(t *testing.T) {
	w, last := newGroupsConsole(t), ""
	for i := range int64(5) {
		last = w.apply(w.preview("by", "1"), 0, 3+i)
	}
	w.apply(w.preview("undo", last), 0, 6)
}

func TestInvalidResetsAreRefused(t *testing.T) {
	w := newGroupsConsole(t)
	f := func(order jsonObject, status int) {
		t.Helper()
		w.apply(order, status, 2)
	}
	f(jsonObject{"group": "g"}, 400)
	f(jsonObject{"group": "g", "to": "end", "by": "1"}, 400)
	f(jsonObject{"group": "g", "by": "1.5"}, 400)
	f(jsonObject{"group": "g", "undo": "0"}, 400)
	f(jsonObject{"group": "g", "to": "@1797584400000000"}, 400)
	f(jsonObject{"group": "g", "to": "@" + time.Now().Add(time.Hour).Format(time.RFC3339)}, 400)
	f(jsonObject{"group": "g", "to": "end", "topics": "t:x"}, 400)
	f(jsonObject{"group": "g", "to": "end", "topics": "other"}, 404)
	f(jsonObject{"group": "other", "to": "end"}, 404)
	f(jsonObject{"group": "g", "to": "end"}, 409) // without a preview
}
