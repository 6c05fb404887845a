package interop

import (
	"os"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/test/interop/harness"
)

func TestSuitesAreChosenByName(t *testing.T) {
	names := func(o harness.Options) string {
		list, err := chosen(o)
		if err != nil {
			return err.Error()
		}
		var all []string
		for _, s := range list {
			all = append(all, s.name)
		}
		return strings.Join(all, " ")
	}
	for _, c := range []struct {
		o    harness.Options
		want string
	}{
		{harness.Options{}, "kafka-tools java python kafka-3.9 kafka-4.3 kcat kafkajs dump-log restart three-python three-java " +
			"three-kcat three-kafkajs adopt transactions connect debezium spark faust streams streams-groups upgrade small-machines consumers " +
			"retries retries-outage shares security examples kerberos apply tenants tiering mirror mirror-3.9 mirror-2.1 move move-teams move-guide client-metrics differential access " +
			"access-3.9 authorizer streams-tasks assignors bring kafka-scripts pages monitoring dashboards moves membership leaders logdirs securing racks " +
			"cluster-tls client-tls auto-address schemas proxies avro go-test"},
		{harness.Options{Broker: "b:1", CI: true}, "kafka-tools java python kcat kafkajs"},
		{harness.Options{Suites: []string{"assignors"}, CI: true}, "assignors"},
		{harness.Options{Broker: "b:1"}, "kafka-tools java python kafka-3.9 kafka-4.3 kcat kafkajs"},
		{harness.Options{Suites: []string{"kcat"}}, "kcat"},
		{harness.Options{Suites: []string{"racks"}, Broker: "b:1"}, "racks"},
		{harness.Options{Suites: []string{"restart"}}, "kafka-tools restart"},
		{harness.Options{Suites: []string{"dump-log"}, DataDir: "d"}, "dump-log"},
	} {
		if got := names(c.o); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.o, got, c.want)
		}
	}
	for _, o := range []harness.Options{{Suites: []string{"nothing"}}, {Suites: []string{"dump-log"}, Broker: "b:1"}} {
		if _, err := chosen(o); err == nil {
			t.Errorf("%+v: no error", o)
		}
	}
}

// Whoever changes what a suite covers must be able to look up whether CI will run it.
func TestDevelopPageListsTheNightlySuites(t *testing.T) {
	page, err := os.ReadFile("../../docs/develop.md")
	require.NoError(t, err)
	for _, s := range suites() {
		if listed := strings.Contains(string(page), "`"+s.name+"`"); listed != s.nightly {
			t.Errorf("%s: nightly is %v, listed in docs/develop.md is %v", s.name, s.nightly, listed)
		}
	}
}
