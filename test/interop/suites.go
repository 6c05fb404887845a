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
	install func(context.Context, *tools) error
	run     func(*suiteRun)
	stage   stage
	nightly bool // left out with -ci, because what it covers rarely changes
}

// stage is when a suite runs, and against what.
type stage uint8

const (
	oneNode stage = iota
	// stoppedNode suites look at the node that has been stopped, and so run after those.
	stoppedNode
	// threeNodes suites share a cluster, of which each begins with another node.
	threeNodes
	// ownNodes suites start the nodes that they need.
	ownNodes
)

// suites lists all suites. Within a stage the slowest come first, so that the others run beside them.
func suites() []suite {
	return []suite{
		{name: "kafka-tools", install: installKafka, run: runKafkaTools},
		{name: "java", install: installJavaClient, run: runJavaClient},
		{name: "python", install: installPython, run: runPython},
		{name: "kafka-3.9", install: installOlderKafka(kafka39), run: runOlderKafka(kafka39, "none", "gzip", "snappy", "lz4", "zstd"),
			nightly: true},
		{name: "kafka-4.3", install: installOlderKafka(kafka43), run: runOlderKafka(kafka43, "zstd"), nightly: true},
		{name: "kcat", install: installKcat, run: runKcat},
		{name: "kafkajs", install: installKafkaJS, run: runKafkaJS},
		{name: "dump-log", install: installKafka, run: runDumpLog, stage: stoppedNode},
		{name: "restart", install: installKafka, run: runRestart, stage: stoppedNode},
		{name: "three-python", install: installPython, run: runPython, stage: threeNodes, nightly: true},
		{name: "three-java", install: installJavaClient, run: runJavaClient, stage: threeNodes, nightly: true},
		{name: "three-kcat", install: installKcat, run: runKcat, stage: threeNodes, nightly: true},
		{name: "three-kafkajs", install: installKafkaJS, run: runKafkaJS, stage: threeNodes, nightly: true},
		{name: "adopt", install: installAdopt, run: runAdopt, stage: ownNodes},
		{name: "transactions", install: installTransactions, run: runTransactions, stage: ownNodes},
		{name: "connect", install: installConnect, run: runConnect, stage: ownNodes, nightly: true},
		{name: "streams", install: installStreams, run: runStreams, stage: ownNodes},
		{name: "streams-groups", install: installStreamsGroups, run: runStreamsGroups, stage: ownNodes, nightly: true},
		{name: "upgrade", install: installPrevious, run: runUpgrade, stage: ownNodes},
		{name: "consumers", install: installMembers, run: runConsumers, stage: ownNodes},
		{name: "shares", install: installMembers, run: runShares, stage: ownNodes, nightly: true},
		{name: "security", install: installSecurity, run: runSecurity, stage: ownNodes},
		{name: "kerberos", install: installKerberos, run: runKerberos, stage: ownNodes},
		{name: "tiering", install: installTiering, run: runTiering, stage: ownNodes},
		{name: "mirror", install: installMovers, run: runMirror(newestSource()), stage: ownNodes},
		{name: "mirror-3.9", install: source39().install, run: runMirror(source39()), stage: ownNodes, nightly: true},
		{name: "mirror-2.1", install: source21().install, run: runMirror(source21()), stage: ownNodes, nightly: true},
		{name: "move", install: installStreams, run: runMove, stage: ownNodes, nightly: true},
		{name: "move-guide", install: installKafka, run: runMoveGuide, stage: ownNodes},
		{name: "client-metrics", install: installClientMetrics, run: runClientMetrics, stage: ownNodes},
		{name: "differential", install: installTelemetry, run: runDifferential, stage: ownNodes},
		{name: "access", install: installKafka, run: runAccess, stage: ownNodes, nightly: true},
		{name: "authorizer", install: installKafka, run: runAuthorizer, stage: ownNodes, nightly: true},
		{name: "streams-tasks", install: installKafka, run: runStreamsTasks, stage: ownNodes, nightly: true},
		{name: "assignors", install: installKafka, run: runAssignors, stage: ownNodes, nightly: true},
		{name: "bring", install: installBring, run: runBring, stage: ownNodes, nightly: true},
		{name: "pages", install: installPages, run: runPages, stage: ownNodes},
		{name: "dashboards", install: installPrometheus, run: runDashboards, stage: ownNodes, nightly: true},
		{name: "moves", install: installKafkaAndKcat, run: runMoves, stage: ownNodes, nightly: true},
		{name: "membership", install: installKafkaAndKcat, run: runMembership, stage: ownNodes, nightly: true},
		{name: "leaders", install: installKafkaAndKcat, run: runLeaders, stage: ownNodes, nightly: true},
		{name: "logdirs", install: installKafkaAndKcat, run: runLogDirs, stage: ownNodes, nightly: true},
		{name: "securing", install: installSecuring, run: runSecuring, stage: ownNodes, nightly: true},
		{name: "racks", install: installRacks, run: runRacks, stage: ownNodes},
		{name: "cluster-tls", install: installClusterTLS, run: runClusterTLS, stage: ownNodes},
		{name: "client-tls", install: installClusterTLS, run: runClientTLS, stage: ownNodes, nightly: true},
		{name: "auto-address", install: installAutoAddress, run: runAutoAddress, stage: ownNodes},
		{name: "schemas", install: installSchemas, run: runSchemas, stage: ownNodes},
		{name: "avro", install: installAvro, run: runAvro, stage: ownNodes, nightly: true},
		{name: "go-test", install: installNothing, run: runGoTest, stage: ownNodes, nightly: true},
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
func chosen(o options) ([]suite, error) {
	for _, name := range o.suites {
		if !slices.Contains(suiteNames(), name) {
			return nil, fmt.Errorf("no suite %q; there are: %s", name, suiteNames())
		}
	}
	// What looks at a stopped broker looks for what kafka-tools left there.
	if o.dataDir == "" && (slices.Contains(o.suites, "dump-log") || slices.Contains(o.suites, "restart")) {
		o.suites = append(o.suites, "kafka-tools")
	}
	var list []suite
	for _, s := range suites() {
		switch {
		case len(o.suites) > 0 && !slices.Contains(o.suites, s.name):
		case len(o.suites) == 0 && o.ci && s.nightly:
		case len(o.suites) == 0 && s.stage != oneNode && o.broker != "":
		case len(o.suites) > 0 && s.name == "dump-log" && o.dataDir == "" && o.broker != "":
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
