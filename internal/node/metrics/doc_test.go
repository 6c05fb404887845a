package metrics

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

var updateDocs = flag.Bool("update", false, "write docs/reference/metrics.md anew")

const metricsDoc = "../../../docs/reference/metrics.md"

// The tables of docs/reference/metrics.md, from "Topics" on, are made from the list of families. The test fails
// if they are out of date.
func TestMetricsDocIsCurrent(t *testing.T) {
	got, err := os.ReadFile(metricsDoc)
	require.NoError(t, err)
	head, _, _ := bytes.Cut(got, []byte("\n## Topics\n"))
	want := renderDoc(head)
	if *updateDocs {
		require.NoError(t, os.WriteFile(metricsDoc, want, 0o644))
		return
	}
	if !bytes.Equal(got, want) {
		t.Error("docs/reference/metrics.md is out of date; run: make metrics")
	}
}

func renderDoc(head []byte) []byte {
	var out bytes.Buffer
	out.Write(head)
	for _, section := range []struct {
		title    string
		families []family
	}{
		{"Topics", topicFamilies()},
		{"Requests", requestFamilies()},
		{"Connections", connectionFamilies()},
		{"Logins, ACLs and quotas", securityFamilies()},
		{"Replicas", replicaFamilies()},
		{"Partitions", partitionFamilies()},
		{"Logs", slices.Concat(logFamilies(), logDirFamilies(), journalFamilies(), cleanerFamilies(), scrubFamilies())},
		{"Tiered storage", remoteFamilies()},
		{"Mirrors", mirrorFamilies()},
		{"The schema registry", registryFamilies()},
		{"Transactions", transactionFamilies()},
		{"Groups", groupFamilies()},
		{"Consumer lag", lagFamilies()},
		{"Queues of share groups", shareFamilies()},
		{"The cluster and its controller", controllerFamilies()},
		{"The metadata quorum", append(raftFamilies(), raftTrafficFamilies()...)},
		{"Brokers and topics, as kafka_exporter has them", exporterFamilies()},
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
