// Package interop runs what people use today against a broker: Apache Kafka's
// own tools, the Java client, kcat, and the Python and JavaScript clients. It
// installs them below a cache directory, starts a chronik-server of its own on
// loopback with a temporary data directory (or takes running brokers), records
// the result of each check, and closes with a count. Nothing is skipped: what
// cannot be installed or started fails.
//
// Then it starts three nodes, and has the same clients begin each with another of
// them; and what clients see of a cluster alone has nodes of its own: reading from the
// replica in a consumer's rack, nodes that know each other by certificates, addresses
// that suit who asks.
//
// One of these clusters begins as the release before, which is built of the history, and
// is upgraded under load.
//
// Some suites have programs of their own. differential sends the same requests to Apache Kafka
// and to chronik, and compares the answers: docs/conformance.md says how, and what differs.
// bring does what people do with what they have: Kafka's files and variables, first steps and
// bad days.
//
// transactions has the clients that know transactions, a process and more of each, write and
// copy exactly once while they and a node are killed; streams and connect do the same with an
// application of Kafka Streams and a worker of Kafka Connect. With -long they go on for longer,
// and with -kafka 3 they run against Apache Kafka.
//
// consumers and shares have Java, librdkafka and franz-go use the group protocols of KIP-848 and
// KIP-932 while members and nodes are killed, and run Kafka's tools on their groups. Both take -kafka.
//
// security has all clients and Kafka's tools log in to nodes that enforce ACLs and quotas; it
// takes -long and -kafka too. securing follows docs/securing.md under load. access and authorizer
// compare with Kafka what ACLs allow: the answers of brokers, and the decisions alone.
//
// dashboards has Prometheus scrape three nodes under load, and holds docs/metrics.md and the alerts
// of monitoring/ to what it finds.
//
// A suite is a list of checks that run one after the other; suites run beside
// each other, each with topics and groups of its own names. The checks were
// written against Apache Kafka and must stay true of it: a check that Kafka
// fails is a wrong check.
//
// It is a client of the broker. Of the broker's code it runs only package acl.
package interop
