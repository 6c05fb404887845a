package measure

import (
	"flag"

	"github.com/chronik/chronik/test/measure/metadata"
)

// metadataFlags configures the scenario metadata, which times snapshots, commands and elections of a very large cluster.
// It is the only scenario that imports the broker's code.
func metadataFlags(set *flag.FlagSet) measurement {
	o := &metadata.Options{}
	set.IntVar(&o.Partitions, "partitions", 1_000_000, "how many partitions there are")
	set.IntVar(&o.PerTopic, "per-topic", 1000, "how many of them a topic has")
	set.IntVar(&o.Brokers, "brokers", 30, "how many brokers have them")
	return o
}
