// Package tools is the folder for what operators run beside a cluster. internal/node imports none of it.
//
//   - cli has the commands of chronik, one package per noun. They change a cluster only over Kafka's protocol.
//   - setup is "chronik-server init"; localcluster is "chronik-server dev".
//   - kubernetes finds the rack and address of a pod of the Helm chart, and delays its stop while another is down.
//   - nodes starts, pauses and kills broker processes, chronik's and Apache Kafka's, for dev, benchmarks and tests.
//   - bench is chronik-bench, which measures any Kafka-compatible cluster from outside.
//   - flaghelp shapes the list of flags in the help of all programs.
//
// Below bench, target prepares the topic, load and groups are the clients, payload fills their records, measure computes
// rates and latencies, and verify compares what was acknowledged with what is there. result is the outcome as data, machine
// describes the host, requirement checks the result, and output and report render it. "chronik-bench compare" adds nodes
// (the systems), comparison (the loads) and limits (what the machine can do without a broker).
//
// The package itself has no code.
package tools
