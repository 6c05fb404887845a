package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/test/interop/adoption"
	"github.com/chronik/chronik/test/interop/applications"
	"github.com/chronik/chronik/test/interop/apply"
	"github.com/chronik/chronik/test/interop/clients"
	"github.com/chronik/chronik/test/interop/decisions"
	"github.com/chronik/chronik/test/interop/differential"
	"github.com/chronik/chronik/test/interop/dropin"
	"github.com/chronik/chronik/test/interop/examples"
	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/interop/kafkatools"
	"github.com/chronik/chronik/test/interop/manual"
	"github.com/chronik/chronik/test/interop/mirroring"
	"github.com/chronik/chronik/test/interop/monitoring"
	"github.com/chronik/chronik/test/interop/operations"
	"github.com/chronik/chronik/test/interop/proxies"
	"github.com/chronik/chronik/test/interop/schemas"
	"github.com/chronik/chronik/test/interop/scripts"
	"github.com/chronik/chronik/test/interop/security"
	"github.com/chronik/chronik/test/interop/smallmachines"
	"github.com/chronik/chronik/test/interop/streams"
	"github.com/chronik/chronik/test/interop/tenants"
	"github.com/chronik/chronik/test/interop/tiering"
	"github.com/chronik/chronik/test/interop/transactions"
	"github.com/chronik/chronik/test/interop/upgrade"
)

// suite is a named list of checks.
type suite struct {
	name     string
	install  func(context.Context, *toolchain.Tools) error
	run      func(*harness.Suite)
	runAlone func(*harness.Suite) // more checks of a oneNode suite, run while no other suite uses the node; may be nil
	stage    stage
	nightly  bool // left out with -ci, because what it covers rarely changes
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
		{name: "kafka-tools", install: toolchain.InstallKafka, run: kafkatools.Run, runAlone: kafkatools.RunAlone},
		{name: "java", install: toolchain.InstallJavaClient, run: clients.RunJavaClient},
		{name: "python", install: toolchain.InstallPython, run: clients.RunPython},
		{name: "kafka-3.9", install: toolchain.InstallOlderKafka(toolchain.Kafka39), run: kafkatools.RunOlderKafka(toolchain.Kafka39, "none", "gzip", "snappy", "lz4", "zstd"),
			nightly: true},
		{name: "kafka-4.3", install: toolchain.InstallOlderKafka(toolchain.Kafka43), run: kafkatools.RunOlderKafka(toolchain.Kafka43, "zstd"), nightly: true},
		{name: "kcat", install: toolchain.InstallKcat, run: clients.RunKcat},
		{name: "kafkajs", install: toolchain.InstallKafkaJS, run: clients.RunKafkaJS},
		{name: "dump-log", install: toolchain.InstallKafka, run: kafkatools.RunDumpLog, stage: stoppedNode},
		{name: "restart", install: toolchain.InstallKafka, run: kafkatools.RunRestart, stage: stoppedNode},
		{name: "three-python", install: toolchain.InstallPython, run: clients.RunPython, stage: threeNodes, nightly: true},
		{name: "three-java", install: toolchain.InstallJavaClient, run: clients.RunJavaClient, stage: threeNodes, nightly: true},
		{name: "three-kcat", install: toolchain.InstallKcat, run: clients.RunKcat, stage: threeNodes, nightly: true},
		{name: "three-kafkajs", install: toolchain.InstallKafkaJS, run: clients.RunKafkaJS, stage: threeNodes, nightly: true},
		{name: "adopt", install: adoption.Install, run: adoption.Run, stage: ownNodes, nightly: true},
		{name: "transactions", install: transactions.Install, run: transactions.Run, stage: ownNodes},
		{name: "connect", install: transactions.InstallConnect, run: transactions.RunConnect, stage: ownNodes, nightly: true},
		{name: "debezium", install: applications.InstallDebezium, run: applications.RunDebezium, stage: ownNodes, nightly: true},
		{name: "spark", install: applications.InstallSpark, run: applications.RunSpark, stage: ownNodes, nightly: true},
		{name: "faust", install: applications.InstallFaust, run: applications.RunFaust, stage: ownNodes, nightly: true},
		{name: "streams", install: toolchain.InstallStreams, run: streams.Run, stage: ownNodes},
		{name: "streams-groups", install: streams.InstallGroups, run: streams.RunGroups, stage: ownNodes, nightly: true},
		{name: "upgrade", install: upgrade.Install, run: upgrade.Run, stage: ownNodes},
		{name: "small-machines", install: toolchain.InstallNothing, run: smallmachines.Run, stage: ownNodes},
		{name: "consumers", install: groups.Install, run: groups.RunConsumers, stage: ownNodes},
		{name: "retries", install: groups.Install, run: groups.RunRetries, stage: ownNodes, nightly: true},
		{name: "retries-outage", install: groups.Install, run: groups.RunLongOutage, stage: ownNodes, nightly: true},
		{name: "shares", install: groups.Install, run: groups.RunShares, stage: ownNodes, nightly: true},
		{name: "security", install: security.Install, run: security.Run, stage: ownNodes},
		{name: "examples", install: examples.Install, run: examples.Run, stage: ownNodes, nightly: true},
		{name: "kerberos", install: security.InstallKerberos, run: security.RunKerberos, stage: ownNodes},
		{name: "apply", install: toolchain.InstallKafka, run: apply.Run, stage: ownNodes},
		{name: "tenants", install: toolchain.InstallNothing, run: tenants.Run, stage: ownNodes, nightly: true},
		{name: "tiering", install: tiering.Install, run: tiering.Run, stage: ownNodes},
		{name: "mirror", install: toolchain.InstallMovers, run: mirroring.RunMirror(sites.NewestKafka()), stage: ownNodes},
		{name: "mirror-3.9", install: sites.Kafka39().Install, run: mirroring.RunMirror(sites.Kafka39()), stage: ownNodes, nightly: true},
		{name: "mirror-2.1", install: sites.Kafka21().Install, run: mirroring.RunMirror(sites.Kafka21()), stage: ownNodes, nightly: true},
		{name: "move", install: toolchain.InstallStreams, run: mirroring.RunMove, stage: ownNodes, nightly: true},
		{name: "move-teams", install: toolchain.InstallKafka, run: mirroring.RunTeamMove, stage: ownNodes, nightly: true},
		{name: "move-guide", install: toolchain.InstallKafka, run: mirroring.RunMoveGuide, stage: ownNodes, nightly: true},
		{name: "client-metrics", install: monitoring.InstallClientMetrics, run: monitoring.RunClientMetrics, stage: ownNodes},
		{name: "differential", install: toolchain.InstallTelemetry, run: differential.Run, stage: ownNodes},
		{name: "access", install: toolchain.InstallKafka, run: differential.RunAccess, stage: ownNodes, nightly: true},
		{name: "access-3.9", install: toolchain.InstallOlderKafka(toolchain.Kafka39), run: differential.RunRemoved, stage: ownNodes,
			nightly: true},
		{name: "authorizer", install: toolchain.InstallKafka, run: decisions.RunAuthorizer, stage: ownNodes, nightly: true},
		{name: "streams-tasks", install: toolchain.InstallKafka, run: decisions.RunStreamsTasks, stage: ownNodes, nightly: true},
		{name: "assignors", install: toolchain.InstallKafka, run: decisions.RunAssignors, stage: ownNodes, nightly: true},
		{name: "bring", install: dropin.Install, run: dropin.Run, stage: ownNodes, nightly: true},
		{name: "kafka-scripts", install: toolchain.InstallKafka, run: scripts.Run, stage: ownNodes, nightly: true},
		{name: "pages", install: manual.InstallPages, run: manual.RunPages, stage: ownNodes},
		{name: "monitoring", install: monitoring.InstallPrometheus, run: monitoring.RunOwnDashboard, stage: ownNodes},
		{name: "dashboards", install: monitoring.InstallPrometheus, run: monitoring.RunDashboards, stage: ownNodes, nightly: true},
		{name: "moves", install: toolchain.InstallKafkaAndKcat, run: operations.RunMoves, stage: ownNodes, nightly: true},
		{name: "membership", install: toolchain.InstallKafkaAndKcat, run: operations.RunMembership, stage: ownNodes, nightly: true},
		{name: "leaders", install: toolchain.InstallKafkaAndKcat, run: operations.RunLeaders, stage: ownNodes, nightly: true},
		{name: "logdirs", install: toolchain.InstallKafkaAndKcat, run: operations.RunLogDirs, stage: ownNodes, nightly: true},
		{name: "securing", install: security.InstallSecuring, run: security.RunSecuring, stage: ownNodes, nightly: true},
		{name: "racks", install: operations.InstallRacks, run: operations.RunRacks, stage: ownNodes, nightly: true},
		{name: "cluster-tls", install: security.InstallClusterTLS, run: security.RunClusterTLS, stage: ownNodes},
		{name: "client-tls", install: security.InstallClusterTLS, run: security.RunClientTLS, stage: ownNodes, nightly: true},
		{name: "auto-address", install: operations.InstallAutoAddress, run: operations.RunAutoAddress, stage: ownNodes},
		{name: "schemas", install: schemas.Install, run: schemas.Run, stage: ownNodes},
		{name: "proxies", install: proxies.Install, run: proxies.Run, stage: ownNodes},
		{name: "avro", install: schemas.InstallAvro, run: schemas.RunAvro, stage: ownNodes, nightly: true},
		{name: "go-test", install: toolchain.InstallNothing, run: manual.RunGoTest, stage: ownNodes, nightly: true},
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
func chosen(o harness.Options) ([]suite, error) {
	for _, name := range o.Suites {
		if !slices.Contains(suiteNames(), name) {
			return nil, fmt.Errorf("no suite %q; there are: %s", name, suiteNames())
		}
	}
	// dump-log and restart examine the data that kafka-tools leaves.
	needsData := slices.Contains(o.Suites, "dump-log") || slices.Contains(o.Suites, "restart")
	if o.DataDir == "" && needsData {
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
