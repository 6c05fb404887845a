package observer

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// keptCodes has the codes that chronik sends on purpose, although Kafka does not.
var keptCodes = map[kmsg.Key][]row{
	// A mirror's topic is read-only, and a user's producers are limited. Kafka has neither. A code that clients retry would hide the
	// cause behind a timeout.
	kmsg.Produce: {at(partition, kerr.PolicyViolation)},
	// Kafka has a coordinator's error only at the top from v2. aiokafka looks only at the partitions, and would reset its position.
	kmsg.OffsetFetch: {ofCoordinator(partition).upTo(7)},
}

// ownReaders has the client ids of chronik's programs. They get batches without records on purpose, since mirrors and backups copy them.
var ownReaders = []string{"chronik", "chronik-console", "chronik-http", "chronik-mirror"}
