package nodetest_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/topics"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startTopicsConsole runs a broker with the topic "a". The function that it returns calls a route, matches the JSON response (or status
// and error) against the regular expression want, and returns its last group.
func startTopicsConsole(t *testing.T, settings ...string) func(address, body, want string) string {
	t.Helper()
	f := consoleCallerOf(t, brokertest.Start(t, t.TempDir(), settings...))
	f("topic/create", `{"name":"a"}`, `{}`)
	return f
}

func consoleCallerOf(t *testing.T, node *brokertest.Broker) func(address, body, want string) string {
	t.Helper()
	cluster, err := client.New(client.Options{Servers: []string{node.Addr}})
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	routes := topics.Routes()
	return func(address, body, want string) string {
		t.Helper()
		u, _ := url.Parse(address)
		route := routes[slices.IndexFunc(routes, func(r endpoint.Route) bool { return r.Path == u.Path })]
		var got []byte
		send := func(answer any) (err error) { got, err = json.Marshal(answer); return err }
		if err := route.Serve(brokertest.Context(t), endpoint.Call{Cluster: cluster, Query: u.Query(), Node: 1},
			[]byte(body), send); err != nil {
			got = fmt.Appendf(nil, "%d %s", endpoint.Status(err), endpoint.Explain(err))
		}
		match := regexp.MustCompile(want).FindSubmatch(got)
		if match == nil {
			t.Fatalf("%s: %s, want %s", address, got, want)
		}
		return string(match[len(match)-1])
	}
}

const nameAndID = `"name":"\w+","id":"[^"]+"`

func TestChangesSpareATopicThatHasTakenTheName(t *testing.T) {
	f := startTopicsConsole(t)
	first := f("topic?topic=a", "", nameAndID)
	f("topic/delete", "{"+first+"}", `"kept":true`)
	f("topic/create", `{"name":"a","partitions":2}`, `{}`)
	f("topic/delete", "{"+first+"}", `^409 .*a new one has its name`)
	f("topic/add-partitions", "{"+first+`,"partitions":3}`, `^409`)
	f("topics/deleted", "", `"obstacle":"another topic has the name`)
	f("topic/undelete", "{"+first+"}", `^409`)

	f("topic/delete", "{"+f("topic?topic=a", "", nameAndID)+"}", `"kept":true`)
	f("topic/undelete", "{"+first+"}", `{}`)
	f("topic?topic=a", "", first)
}

func TestWrongChangesAreRefused(t *testing.T) {
	f := startTopicsConsole(t, "delete.topic.enable=false")
	a := f("topic?topic=a", "", nameAndID)
	f("topic", "", `^400`)
	f("topic?topic=b", "", `^404`)
	f("topic/create", `{"name":"a"}`, `^409`)
	f("topic/create", `{"name":"b","partitions":2147483647}`, `^400`)
	f("topic/create", `{"name":"b","settings":[{"name":"retention.ms","value":"1"},{"name":"retention.ms","value":"2"}]}`, `^400 .*twice`)
	f("topic/add-partitions", "{"+a+`,"partitions":1}`, `^400`)
	f("topic/add-partitions", "{"+a+`,"partitions":2147483647}`, `^400`)
	f("topic/delete-preview?topic=a", "", `"disabled":true`)
	f("topic/delete", "{"+a+"}", `^400 delete.topic.enable`)

	f("topic/create", `{"name":"__consumer_offsets"}`, `{}`)
	internal := f("topic?topic=__consumer_offsets", "", nameAndID)
	f("topic/delete", "{"+internal+"}", `^400 .*internal`)
	f("topic/add-partitions", "{"+internal+`,"partitions":99}`, `^400 .*internal`)
}
