package measure

import (
	"flag"
	"strings"
	"time"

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

// outagesFlags configures the scenario outages, which takes the dedicated controllers away from chronik and from Kafka.
func outagesFlags(set *flag.FlagSet) measurement {
	o := &failover.Outages{}
	set.StringVar(&o.Target, "target", "both", "what to measure: chronik, kafka or both")
	set.DurationVar(&o.Stopped, "stopped", time.Minute, "how long the controllers stay stopped in the first outage")
	set.IntVar(&o.Trials, "trials", 1, "how often each outage is brought about")
	return o
}
