package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// suite is a named list of checks.
type suite struct {
	name    string
	install func(context.Context, *Tools) error
	run     func(*Suite)
	stage   stage
	nightly bool // left out with -ci, because what it covers rarely changes
}

// stage is when a suite runs, and against what.
type stage uint8

const (
	// oneNode suites share a single node, or use the broker of -broker.
	oneNode stage = iota
	// stoppedNode suites stop the single node, and so run one at a time after the oneNode suites.
	stoppedNode
	// threeNodes suites share a cluster, and take turns in the choice of the bootstrap node.
	threeNodes
	// ownNodes suites start the nodes that they need.
	ownNodes
)

// suites lists all suites. Within a stage the slowest come first, so that the others run beside them.
func suites() []suite {
	return []suite{
		{name: "kafka-tools", install: InstallKafka, run: RunKafkaTools},
		{name: "java", install: InstallJavaClient, run: RunJavaClient},
		{name: "python", install: InstallPython, run: RunPython},
		{name: "kafka-3.9", install: InstallOlderKafka(Kafka39), run: RunOlderKafka(Kafka39, "none", "gzip", "snappy", "lz4", "zstd"),
			nightly: true},
		{name: "kafka-4.3", install: InstallOlderKafka(Kafka43), run: RunOlderKafka(Kafka43, "zstd"), nightly: true},
		{name: "kcat", install: InstallKcat, run: RunKcat},
		{name: "kafkajs", install: InstallKafkaJS, run: RunKafkaJS},
		{name: "dump-log", install: InstallKafka, run: RunDumpLog, stage: stoppedNode},
		{name: "restart", install: InstallKafka, run: RunRestart, stage: stoppedNode},
		{name: "three-python", install: InstallPython, run: RunPython, stage: threeNodes, nightly: true},
		{name: "three-java", install: InstallJavaClient, run: RunJavaClient, stage: threeNodes, nightly: true},
		{name: "three-kcat", install: InstallKcat, run: RunKcat, stage: threeNodes, nightly: true},
		{name: "three-kafkajs", install: InstallKafkaJS, run: RunKafkaJS, stage: threeNodes, nightly: true},
		{name: "adopt", install: InstallAdopt, run: RunAdopt, stage: ownNodes},
		{name: "transactions", install: InstallTransactions, run: RunTransactions, stage: ownNodes},
		{name: "connect", install: InstallConnect, run: RunConnect, stage: ownNodes, nightly: true},
		{name: "streams", install: InstallStreams, run: RunStreams, stage: ownNodes},
		{name: "streams-groups", install: InstallGroups, run: RunGroups, stage: ownNodes, nightly: true},
		{name: "upgrade", install: InstallPrevious, run: RunUpgrade, stage: ownNodes},
		{name: "consumers", install: InstallMembers, run: RunConsumers, stage: ownNodes},
		{name: "shares", install: InstallMembers, run: RunShares, stage: ownNodes, nightly: true},
		{name: "security", install: InstallSecurity, run: RunSecurity, stage: ownNodes},
		{name: "kerberos", install: InstallKerberos, run: RunKerberos, stage: ownNodes},
		{name: "tiering", install: InstallTiering, run: RunTiering, stage: ownNodes},
		{name: "mirror", install: InstallMovers, run: RunMirror(NewestKafka()), stage: ownNodes},
		{name: "mirror-3.9", install: Source39().Install, run: RunMirror(Source39()), stage: ownNodes, nightly: true},
		{name: "mirror-2.1", install: Kafka21().Install, run: RunMirror(Kafka21()), stage: ownNodes, nightly: true},
		{name: "move", install: InstallStreams, run: RunMove, stage: ownNodes, nightly: true},
		{name: "move-guide", install: InstallKafka, run: RunMoveGuide, stage: ownNodes},
		{name: "client-metrics", install: InstallClientMetrics, run: RunClientMetrics, stage: ownNodes},
		{name: "differential", install: InstallTelemetry, run: RunDifferential, stage: ownNodes},
		{name: "access", install: InstallKafka, run: RunAccess, stage: ownNodes, nightly: true},
		{name: "authorizer", install: InstallKafka, run: RunAuthorizer, stage: ownNodes, nightly: true},
		{name: "streams-tasks", install: InstallKafka, run: RunStreamsTasks, stage: ownNodes, nightly: true},
		{name: "assignors", install: InstallKafka, run: RunAssignors, stage: ownNodes, nightly: true},
		{name: "bring", install: InstallBring, run: RunBring, stage: ownNodes, nightly: true},
		{name: "pages", install: InstallPages, run: RunPages, stage: ownNodes},
		{name: "dashboards", install: InstallPrometheus, run: RunDashboards, stage: ownNodes, nightly: true},
		{name: "moves", install: InstallKafkaAndKcat, run: RunMoves, stage: ownNodes, nightly: true},
		{name: "membership", install: InstallKafkaAndKcat, run: RunMembership, stage: ownNodes, nightly: true},
		{name: "leaders", install: InstallKafkaAndKcat, run: RunLeaders, stage: ownNodes, nightly: true},
		{name: "logdirs", install: InstallKafkaAndKcat, run: RunLogDirs, stage: ownNodes, nightly: true},
		{name: "securing", install: InstallSecuring, run: RunSecuring, stage: ownNodes, nightly: true},
		{name: "racks", install: InstallRacks, run: RunRacks, stage: ownNodes},
		{name: "cluster-tls", install: InstallClusterTLS, run: RunClusterTLS, stage: ownNodes},
		{name: "client-tls", install: InstallClusterTLS, run: RunClientTLS, stage: ownNodes, nightly: true},
		{name: "auto-address", install: InstallAutoAddress, run: RunAutoAddress, stage: ownNodes},
		{name: "schemas", install: InstallSchemas, run: RunSchemas, stage: ownNodes},
		{name: "avro", install: InstallAvro, run: RunAvro, stage: ownNodes, nightly: true},
		{name: "go-test", install: InstallNothing, run: RunGoTest, stage: ownNodes, nightly: true},
	}
}

func suiteNames() []string {
	var names []string
	for _, s := range suites() {
		names = append(names, s.name)
	}
	return names
}

// chosen returns the suites to run. An external broker has no known data directory and must not be stopped, so with
// one the later stages run only if they are named.
func chosen(o Options) ([]suite, error) {
	for _, name := range o.Suites {
		if !slices.Contains(suiteNames(), name) {
			return nil, fmt.Errorf("no suite %q; there are: %s", name, suiteNames())
		}
	}
	// dump-log and restart examine the data that kafka-tools leaves.
	if o.DataDir == "" && (slices.Contains(o.Suites, "dump-log") || slices.Contains(o.Suites, "restart")) {
		o.Suites = append(o.Suites, "kafka-tools")
	}
	var list []suite
	for _, s := range suites() {
		switch {
		case len(o.Suites) > 0 && !slices.Contains(o.Suites, s.name):
		case len(o.Suites) == 0 && o.CI && s.nightly:
		case len(o.Suites) == 0 && s.stage != oneNode && o.Broker != "":
		case len(o.Suites) > 0 && s.name == "dump-log" && o.DataDir == "" && o.Broker != "":
			return nil, errors.New("-suite dump-log of a foreign broker needs its -data-dir")
		default:
			list = append(list, s)
		}
	}
	return list, nil
}

// inStages returns the suites of the given stages.
func inStages(list []suite, stages ...stage) []suite {
	return slices.DeleteFunc(slices.Clone(list), func(s suite) bool { return !slices.Contains(stages, s.stage) })
}
