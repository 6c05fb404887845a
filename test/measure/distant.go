package measure

import (
	"flag"
	"time"

	"github.com/chronik/chronik/test/measure/distant"
)

// distantFlags configures the scenario distant.
func distantFlags(set *flag.FlagSet) measurement {
	o := &distant.Options{}
	set.StringVar(&o.RoundTrips, "round-trips", "2ms,40ms", "the round-trip `times` between the nodes, by comma")
	set.DurationVar(&o.Duration, "duration", 3*time.Second, "how long each load is measured")
	return o
}
