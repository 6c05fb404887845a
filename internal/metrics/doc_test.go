package metrics

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var updateDocs = flag.Bool("update", false, "write docs/metrics.md anew")

const metricsDoc = "../../docs/metrics.md"

// docs/metrics.md is made from the list of families. The test fails if the page is out of date.
func TestMetricsDocIsCurrent(t *testing.T) {
	want := renderDoc()
	if *updateDocs {
		if err := os.WriteFile(metricsDoc, want, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	got, err := os.ReadFile(metricsDoc)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Error("docs/metrics.md is out of date; run: make metrics")
	}
}

const docHead = `# Metrics and the admin listener

Made by ` + "`" + `make metrics` + "`" + ` from ` + "`" + `internal/metrics` + "`" + `.

Each node has an admin listener for HTTP (GET and HEAD). It listens on loopback, 10,000 above the
port of the node's clients, unless ` + "`" + `admin.addr` + "`" + ` (` + "`" + `--admin-addr` + "`" + `) says otherwise. Whoever reaches it may
read everything below, unless it asks for [a token or a certificate](tls.md#metrics-and-debug-pages).

| | |
|---|---|
| ` + "`" + `/metrics` + "`" + ` | the metrics below, for Prometheus |
| ` + "`" + `/healthz` + "`" + ` | 200 while the process lives and its data directory is not fenced, else 503 |
| ` + "`" + `/readyz` + "`" + ` | 200 while the node is registered, not fenced, not stopping, and in sync with all of its partitions. Else 503, and JSON that says what is missing. |
| ` + "`" + `/groups` + "`" + ` | the groups that the node coordinates, each with its last change, as JSON; ` + "`" + `?group=ID` + "`" + ` for [the history of one](#why-a-group-has-rebalanced), ` + "`" + `?format=text` + "`" + ` for a table |
| ` + "`" + `/debug/partitions` + "`" + ` | every replica of the node, as JSON; ` + "`" + `?topic=NAME` + "`" + ` for one topic, ` + "`" + `?format=text` + "`" + ` for a table |
| ` + "`" + `/debug/raft` + "`" + ` | the metadata quorum as the node sees it, as JSON |
| ` + "`" + `/debug/changes` + "`" + ` | the last 500 changes and deletions that this node was asked for, with the previous value and the client; newest first. ` + "`" + `?format=text` + "`" + ` is for people. The node's log has all of them. |
| ` + "`" + `/debug/pprof/` + "`" + ` | Go's profiles. Waiting (` + "`" + `block` + "`" + `, ` + "`" + `mutex` + "`" + `) is measured only while ` + "`" + `?seconds=N` + "`" + ` asks for it. |

## Why a group has rebalanced

    curl -G localhost:19092/groups --data-urlencode group=billing -d format=text

This lists the group's last hundred changes, newest first. In JSON they are ` + "`" + `changes` + "`" + `:

| field | |
|---|---|
| ` + "`" + `time` + "`" + `, ` + "`" + `cause` + "`" + `, ` + "`" + `detail` + "`" + ` | when and why the group changed |
| ` + "`" + `member` + "`" + `, ` + "`" + `instance` + "`" + `, ` + "`" + `client_id` + "`" + `, ` + "`" + `host` + "`" + ` | the member that caused it, if one did |
| ` + "`" + `epoch` + "`" + `, ` + "`" + `members` + "`" + ` | the group just after the change |
| ` + "`" + `settled` + "`" + ` | whether the group has been stable or empty since. Until then the next two are missing. |
| ` + "`" + `took_ms` + "`" + ` | the time from the change until the group settled |
| ` + "`" + `standstill_ms` + "`" + ` | the longest that a partition had no reader. Changes that overlap have the same. |

Only the group's coordinator has its history. Another node answers 421, with that node's id as ` + "`" + `coordinator` + "`" + `.
The status is 404 if there is no such group, and 503 while the coordinator moves or loads.

## Alerts

| alert if | meaning |
|---|---|
| ` + "`" + `kafka_controller_kafkacontroller_offlinepartitionscount > 0` + "`" + ` | partitions have no leader |
| ` + "`" + `kafka_server_replicamanager_underminisrpartitioncount > 0` + "`" + ` | producers with ` + "`" + `acks=all` + "`" + ` are refused |
| ` + "`" + `kafka_server_replicamanager_partitionswithlatetransactionscount > 0` + "`" + ` | a transaction hangs, and holds consumers with ` + "`" + `read_committed` + "`" + ` up |
| ` + "`" + `kafka_server_replicamanager_underreplicatedpartitions > 0` + "`" + ` for some minutes | replicas are out of sync |
| ` + "`" + `sum(kafka_controller_kafkacontroller_activecontrollercount) != 1` + "`" + ` | there is no controller |
| ` + "`" + `kafka_log_logmanager_offlinelogdirectorycount > 0` + "`" + ` | a disk has failed |
| ` + "`" + `rate(chronik_group_standstill_seconds_total[10m])` + "`" + ` stays high | consumers lose time to rebalances; the label ` + "`" + `cause` + "`" + ` says why |
| ` + "`" + `increase(chronik_share_dead_letters_dropped_total[10m]) > 0` + "`" + ` | a dead-letter topic refuses the records of a share group |
| ` + "`" + `chronik_log_dir_full > 0` + "`" + `, or ` + "`" + `chronik_data_dir_free_bytes` + "`" + ` is low | producers are refused, or will be |

## Names

Metrics that Kafka has too have the names that Prometheus's JMX exporter gives them by its example rules
for Kafka (` + "`" + `kafka-2_0_0.yml` + "`" + `, ` + "`" + `kafka-kraft-3_0_0.yml` + "`" + `), so dashboards and alerts made for Kafka find them.
Strimzi's rules name those of Raft differently (` + "`" + `kafka_server_raftmetrics_…` + "`" + `). Metrics of the process have the
names that Prometheus's clients use, and all others begin with ` + "`" + `chronik_` + "`" + `.

What differs from Kafka:

- **Quantiles** cover the time since a scrape that was more than a minute ago, to within a quarter of the value. If
  nothing happened there is no series. For other times, and for several nodes together, use the histograms
  (` + "`" + `chronik_…_seconds` + "`" + `).
- **Request times** end when the response is ready, so the time in which the client reads it is not included. There are
  no ` + "`" + `localtimems` + "`" + `, ` + "`" + `remotetimems` + "`" + `, queue times or ` + "`" + `…avgidle_percent` + "`" + `: chronik has neither request queues nor pools of
  threads.
- **` + "`" + `Fetch` + "`" + `** is always ` + "`" + `FetchConsumer` + "`" + `, since replicas do not use it.
- **Series without the label ` + "`" + `topic` + "`" + `** are of all topics, also deleted ones, as in Kafka. Use them, or sum over
  ` + "`" + `topic!=""` + "`" + `.
- **Rebalances** are counted by cause, in ` + "`" + `chronik_group_changes_total` + "`" + `. There are no ` + "`" + `…_rebalance_count` + "`" + `, and no series
  of single groups.
- **Metrics of the cluster** (` + "`" + `kafka_controller_…` + "`" + `) are the same on every node: take the maximum. Only
  ` + "`" + `activecontrollercount` + "`" + ` has to be summed.
`

func renderDoc() []byte {
	var out bytes.Buffer
	out.WriteString(docHead)
	for _, section := range []struct {
		title    string
		families []family
	}{
		{"Topics", topicFamilies()},
		{"Requests", requestFamilies()},
		{"Connections", connectionFamilies()},
		{"Replicas", replicaFamilies()},
		{"Partitions", partitionFamilies()},
		{"Logs", append(logFamilies(), cleanerFamilies()...)},
		{"Transactions", transactionFamilies()},
		{"Groups", groupFamilies()},
		{"Queues of share groups", shareFamilies()},
		{"The cluster and its controller", controllerFamilies()},
		{"The metadata quorum", raftFamilies()},
		{"The process", processFamilies()},
	} {
		fmt.Fprintf(&out, "\n## %s\n\n| metric | | Kafka's MBean |\n|---|---|---|\n", section.title)
		for _, f := range section.families {
			name := "`" + f.name + "`"
			if len(f.labels) > 0 {
				name += " by " + strings.Join(f.labels, ", ")
			}
			fmt.Fprintf(&out, "| %s | %s (%s) | %s |\n", name, f.help, f.kind, f.mbean)
		}
	}
	return out.Bytes()
}
