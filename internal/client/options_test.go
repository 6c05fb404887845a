package client

import (
	"testing"

	"github.com/spf13/pflag"
)

func TestFlagsNameOneCluster(t *testing.T) {
	f := func(want string, args ...string) {
		t.Helper()
		var flags Flags
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.Add(set)
		if err := set.Parse(args); err != nil {
			t.Fatal(err)
		}
		if o, err := flags.Options(); o.addresses() != want || (err != nil) != (want == "") {
			t.Errorf("%q: %s, %v; want %s", args, o.addresses(), err, want)
		}
	}
	f("localhost:9092")
	f("b:1,c:1", "--bootstrap-servers=a:1", "--bootstrap-servers=b:1,c:1")
	f("a:1", "--bootstrap-servers=a:1", "--command-config=")
	f("", "--bootstrap-servers=")
	f("", "--command-config=")
}
