package measure

import (
	"flag"
	"strings"

	"github.com/chronik/chronik/test/measure/failover"
)

// failoverFlags configures the scenario failover, which injects each kind of fault several times while the Java client
// and franz-go produce, and prints the median and range of the gaps between their acknowledgements.
func failoverFlags(set *flag.FlagSet) measurement {
	o := &failover.Options{}
	set.StringVar(&o.Target, "target", "chronik", "what to measure: chronik or kafka")
	set.StringVar(&o.Client, "client", "both", "the client to measure with: java, franz or both")
	listFlag(set, &o.Kinds, "kinds", "`kinds` of faults, by comma (empty: all): "+strings.Join(failover.KindNames(), ", "))
	set.IntVar(&o.Trials, "trials", 20, "how often each kind of fault is injected")
	return o
}
