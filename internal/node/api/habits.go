package api

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/node/server"
)

// This file is the only one that knows clients by name (ADR 48). Handlers ask for a client's habits.
//
// A name proves little, because applications and wrappers rename librdkafka with client.software.name. So a name that the table
// lacks must be safe for every library, and librdkafka has no row. A row only gives a library something that would harm others.

// habits says how the answers to a client differ from those to an unknown one.
type habits struct {
	// readsRawLog: it gets the batches without records too, since mirrors and backups copy them (fetch_empty.go).
	readsRawLog bool
	// reportsState: it shows people what it is told, or plans by it. So it gets neither a broker that has fallen silent, nor a
	// previous coordinator, nor any metadata from an isolated node.
	reportsState bool
	// retriesLookups: if an isolated node resets its Metadata or FindCoordinator request, it asks another node. Without a reset it
	// would keep asking the isolated one. Others get Kafka's stale answer: after resets by all nodes, a new librdkafka consumer does
	// not join its group for minutes, and kafka-python 3 raises the error from poll.
	retriesLookups bool
	// staysAtLeader: it is not sent to a follower unless it has named a rack (client_racks.go).
	staysAtLeader bool
	// rewindsAtEmptyBatch: without a fetch session, it goes back to offset 1 after a response that has only an empty batch.
	rewindsAtEmptyBatch bool
	// starIsPrefix: it takes the * of a telemetry subscription for a prefix, and the empty prefix for all metrics.
	starIsPrefix bool
	// numbering says how it gives out sequence numbers.
	numbering producers.Numbering
}

// KnownClient is a client that the table has a row for.
type KnownClient struct {
	// Software is the name in its ApiVersions request (KIP-511), or "" if it sends none.
	Software string
	// ID is its client id, or "" for any.
	ID string
}

// habitRow is a row of the table.
type habitRow struct {
	KnownClient
	anySoftware bool
	before      string // if set, the row is for earlier releases only, and for "dev", which says that the release is unknown
	habits
}

// ownPrograms has the habits of chronik's programs, of any release. They follow no redirect, and a mirror would take its empty
// response for records that the source lacks.
var ownPrograms = habits{readsRawLog: true, reportsState: true, retriesLookups: true, staysAtLeader: true}

// habitRows is the table. The first row that fits counts. The comments name the events of the client matrix that show a habit; for
// retriesLookups those are cut-off-leader and no-controller.
var habitRows = []habitRow{
	{ID: "chronik", anySoftware: true, habits: ownPrograms},
	{ID: "chronik-console", anySoftware: true, habits: ownPrograms},
	{ID: "chronik-http", anySoftware: true, habits: ownPrograms},
	{ID: "chronik-mirror", anySoftware: true, habits: ownPrograms},

	// Java from 2.4 on never gives one number to two records (encrypted-retries).
	{Software: "apache-kafka-java", habits: habits{retriesLookups: true, numbering: producers.NumbersNeverReused}},
	// franz-go, all releases.
	{Software: "kgo", habits: habits{retriesLookups: true, starIsPrefix: true}},
	// Sarama before 1.61.1 gives the numbers of a failed request to other records (equal-keys).
	{Software: "sarama", before: "v1.61.1", habits: habits{retriesLookups: true, numbering: producers.NumbersOftenReused}},
	{Software: "sarama", habits: habits{retriesLookups: true}},
	// aiokafka, in the releases that send a name.
	{Software: "aiokafka", habits: habits{retriesLookups: true}},

	// The rest send no name, which is as old as redirects. KafkaJS waits for minutes for a follower that has restarted (rack-networks).
	// It reuses numbers (equal-keys), as does Sarama with a Config.Version below 2.4. Only their default client ids tell them.
	{ID: "kafkajs", habits: habits{retriesLookups: true, staysAtLeader: true, numbering: producers.NumbersOftenReused}},
	{ID: "sarama", habits: habits{retriesLookups: true, staysAtLeader: true, numbering: producers.NumbersOftenReused}},
	// kafka-go, kafka-python 2, and older releases of the others.
	{habits: habits{retriesLookups: true, staysAtLeader: true}},
}

// kafkaGoFetchVersion is the version with which kafka-go's reader fetches, in all releases. Nothing else tells it (compaction).
const kafkaGoFetchVersion = 10

// habitsOf returns the habits of a request's client.
func habitsOf(req *server.Request) habits {
	found := habitsByName(req.Software(), req.ClientID)
	found.rewindsAtEmptyBatch = req.Key == kmsg.Fetch.Int16() && req.Version == kafkaGoFetchVersion
	return found
}

func habitsByName(software server.Software, clientID string) habits {
	for i := range habitRows {
		row := &habitRows[i]
		switch {
		case row.ID != "" && row.ID != clientID:
		case !row.anySoftware && row.Software != software.Name:
		case row.before == "", software.Version == "dev", nodeinfo.CompareVersions(software.Version, row.before) < 0:
			return row.habits
		}
	}
	return habits{}
}

// KnownClients returns the client of each row, so that tests can appear as each of them.
func KnownClients() []KnownClient {
	all := make([]KnownClient, len(habitRows))
	for i, row := range habitRows {
		all[i] = row.KnownClient
	}
	return all
}

// isTool reports whether a client id is the default of a program for administration: chronik's own, those built on
// Java's Admin (Kafka's scripts among them), kafka-ui and rpk. It changes no answer, only the history of changes.
func isTool(clientID string) bool {
	return slices.Contains([]string{"chronik", "chronik-console", "rpk"}, clientID) ||
		strings.HasPrefix(clientID, "adminclient-") || strings.HasPrefix(clientID, "kafka-ui-admin")
}
