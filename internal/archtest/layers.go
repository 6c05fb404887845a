package archtest

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Layer is how far above the ground a package stands. A package imports packages of
// lower layers only, and those of its own layer that its row names.
type Layer int

// Layers by name. The numbers are those of ARCHITECTURE.md.
const (
	layerModel       Layer = iota // numbers and names, quorums, the file system
	layerFormat                   // what is on the wire, in the log and in settings
	layerStorage                  // one partition's log
	layerMetadata                 // the cluster's metadata and its quorum
	layerReplication              // partitions and their replicas
	layerCoordinator              // groups and transactions
	layerRequests                 // connections and requests
	layerProcess                  // configuration and composition
	layerCommand                  // main packages and whole-broker tests
)

// Row says where a package stands.
type Row struct {
	Package string // directory, from the module's root
	Layer   Layer
	Beside  []string // packages of the same layer that it may import
	Alone   bool     // imports nothing of the project but what Beside names, as any client of a broker
}

// layers is the table. Think of the arrows before changing it: a new edge upwards or
// sideways makes two packages one.
func layers() []Row {
	return slices.Concat(brokerLayers(), clientLayers(), consoleLayers(), cliLayers(), benchLayers(), nodesLayers(), testLayers())
}

// brokerLayers are the broker, and what runs it.
func brokerLayers() []Row {
	return []Row{
		{Package: "internal/model", Layer: layerModel},
		{Package: "internal/isr", Layer: layerModel},
		{Package: "internal/vfs", Layer: layerModel},
		{Package: "internal/histogram", Layer: layerModel},
		{Package: "internal/logging", Layer: layerModel},
		{Package: "internal/printable", Layer: layerModel},
		{Package: "internal/tuning", Layer: layerModel},
		{Package: "internal/sendfile", Layer: layerModel},
		{Package: "internal/release", Layer: layerModel},

		{Package: "internal/acl", Layer: layerFormat},
		{Package: "internal/credential", Layer: layerFormat},
		{Package: "internal/quota", Layer: layerFormat},
		{Package: "internal/sasl/jaas", Layer: layerFormat},
		{Package: "internal/sasl/oauth", Layer: layerFormat, Beside: []string{"internal/certificate"}},
		{Package: "internal/sasl/oauth/oauthtest", Layer: layerFormat},
		{Package: "internal/sasl", Layer: layerFormat, Beside: []string{"internal/credential", "internal/sasl/oauth"}},
		{Package: "internal/certificate", Layer: layerFormat},
		{Package: "internal/certificate/certtest", Layer: layerFormat},
		{Package: "internal/properties", Layer: layerFormat},
		{Package: "internal/record", Layer: layerFormat},
		{Package: "internal/settings", Layer: layerFormat},
		{Package: "internal/nodeinfo", Layer: layerFormat, Beside: []string{"internal/wire"}},
		{Package: "internal/wire", Layer: layerFormat},
		{Package: "internal/wire/schemagen", Layer: layerFormat, Beside: []string{"internal/wire"}},

		{Package: "internal/storage", Layer: layerStorage},

		{Package: "internal/balance", Layer: layerStorage},

		{Package: "internal/datadir", Layer: layerMetadata},
		{Package: "internal/meta", Layer: layerMetadata},
		{Package: "internal/controller", Layer: layerMetadata, Beside: []string{"internal/meta"}},
		{Package: "internal/quorum", Layer: layerMetadata, Beside: []string{"internal/meta", "internal/controller"}},
		{Package: "internal/quorum/storetest", Layer: layerMetadata, Beside: []string{"internal/meta", "internal/quorum"}},

		{Package: "internal/replica", Layer: layerReplication},
		{Package: "internal/throttle", Layer: layerReplication},
		{Package: "internal/nodeinfo/timeline", Layer: layerReplication},
		{Package: "internal/partition", Layer: layerReplication, Beside: []string{"internal/replica"}},
		{Package: "internal/peer", Layer: layerReplication},
		{Package: "internal/replication", Layer: layerReplication, Beside: []string{"internal/replica", "internal/partition", "internal/throttle"}},
		{Package: "internal/membership", Layer: layerReplication, Beside: []string{"internal/replica", "internal/partition", "internal/peer"}},

		{Package: "internal/audit", Layer: layerCoordinator},
		{Package: "internal/coordinator", Layer: layerCoordinator},
		{Package: "internal/coordinator/codec", Layer: layerCoordinator},
		{Package: "internal/coordinator/sharestate", Layer: layerCoordinator,
			Beside: []string{"internal/coordinator", "internal/coordinator/codec", "internal/relay"}},
		{Package: "internal/coordinator/group/assignor", Layer: layerCoordinator},
		{Package: "internal/coordinator/group/history", Layer: layerCoordinator, Beside: []string{"internal/coordinator/codec"}},
		{Package: "internal/coordinator/group/tasks", Layer: layerCoordinator},
		{Package: "internal/coordinator/group/topology", Layer: layerCoordinator},
		{Package: "internal/coordinator/group/insight", Layer: layerCoordinator, Beside: []string{"internal/coordinator/group/history"}},
		{Package: "internal/coordinator/group/trend", Layer: layerCoordinator, Beside: []string{"internal/coordinator/group/insight"}},
		{Package: "internal/coordinator/group/undo", Layer: layerCoordinator, Beside: []string{"internal/coordinator", "internal/coordinator/codec"}},
		{Package: "internal/coordinator/group", Layer: layerCoordinator,
			Beside: []string{"internal/coordinator", "internal/coordinator/codec", "internal/coordinator/group/assignor", "internal/coordinator/group/history", "internal/coordinator/group/tasks",
				"internal/coordinator/group/topology", "internal/coordinator/sharestate", "internal/coordinator/group/insight", "internal/coordinator/group/undo", "internal/relay",
				"internal/coordinator/group/trend"}},
		{Package: "internal/coordinator/transaction", Layer: layerCoordinator, Beside: []string{"internal/coordinator"}},
		{Package: "internal/relay", Layer: layerCoordinator, Beside: []string{"internal/coordinator/codec"}},
		{Package: "internal/share/inflight", Layer: layerCoordinator, Beside: []string{"internal/coordinator/sharestate"}},
		{Package: "internal/share/deadletter", Layer: layerCoordinator, Beside: []string{"internal/relay"}},
		{Package: "internal/share", Layer: layerCoordinator,
			Beside: []string{"internal/coordinator/sharestate", "internal/share/deadletter", "internal/share/inflight"}},

		{Package: "internal/server", Layer: layerRequests},
		{Package: "internal/api", Layer: layerRequests, Beside: []string{"internal/server"}},

		{Package: "internal/config", Layer: layerProcess,
			Beside: []string{"internal/console", "internal/console/login", "internal/console/oidc", "internal/console/session"}},
		{Package: "internal/metrics", Layer: layerProcess},
		{Package: "internal/admin", Layer: layerProcess, Beside: []string{"internal/metrics"}},
		{Package: "internal/broker", Layer: layerProcess,
			Beside: []string{"internal/config", "internal/metrics", "internal/admin", "internal/console", "internal/console/login"}},

		{Package: "internal/setup", Layer: layerProcess},
		{Package: "internal/localcluster", Layer: layerProcess, Beside: []string{"internal/nodes"}},
		{Package: "internal/client", Layer: layerProcess, Alone: true, Beside: []string{"internal/certificate", "internal/model", "internal/properties", "internal/sasl/jaas"}},
		{Package: "internal/balance/remote", Layer: layerProcess, Beside: []string{"internal/client"}},
		{Package: "internal/sim", Layer: layerProcess},
		{Package: "internal/sim/mistakes", Layer: layerProcess, Alone: true},

		{Package: "cmd/chronik-server", Layer: layerCommand},
		{Package: "cmd/chronik-sim", Layer: layerCommand},
		{Package: "internal/brokertest", Layer: layerCommand},
		{Package: "internal/explore", Layer: layerCommand},
		{Package: "cmd/chronik-explore", Layer: layerCommand, Beside: []string{"internal/explore"}},

		{Package: "packaging", Layer: layerCommand, Alone: true},
		{Package: "packaging/check", Layer: layerCommand, Alone: true},
		{Package: "internal/archtest", Layer: layerCommand, Alone: true},
	}
}

// clientLayers are what the command line and the console share.
func clientLayers() []Row {
	return []Row{
		{Package: "internal/client/consumers", Layer: layerProcess, Beside: []string{"internal/client", "internal/client/position"}},
		{Package: "internal/client/origin", Layer: layerProcess, Beside: []string{"internal/client"}},
		{Package: "internal/client/position", Layer: layerProcess},
		{Package: "internal/client/rights", Layer: layerProcess, Beside: []string{"internal/client"}},
		{Package: "internal/client/scan", Layer: layerProcess, Beside: []string{"internal/client", "internal/client/position"}},
		{Package: "internal/client/search", Layer: layerProcess, Beside: []string{"internal/client/position", "internal/client/scan"}},
		{Package: "internal/client/survey", Layer: layerProcess, Beside: []string{"internal/client"}},
		{Package: "internal/client/transactors", Layer: layerProcess, Beside: []string{"internal/client"}},
	}
}

// consoleLayers are the web console. It is a client, so it imports none of a node's components.
func consoleLayers() []Row {
	return []Row{
		{Package: "internal/console/endpoint", Layer: layerProcess, Alone: true, Beside: []string{"internal/client"}},
		{Package: "internal/console/oidc", Layer: layerProcess, Alone: true, Beside: []string{"internal/certificate"}},
		{Package: "internal/console/login", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/certificate", "internal/client", "internal/console/oidc"}},
		{Package: "internal/console/session", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/console/endpoint", "internal/console/login"}},
		{Package: "internal/console/access", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/acl", "internal/client/origin", "internal/client/rights", "internal/console/endpoint", "internal/model",
				"internal/quota"}},
		{Package: "internal/console/cluster", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/client/survey", "internal/console/endpoint", "internal/model", "internal/nodeinfo"}},
		{Package: "internal/console/configs", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/client/origin", "internal/console/endpoint", "internal/isr", "internal/settings"}},
		{Package: "internal/console/groups", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/client/consumers", "internal/client/position", "internal/console/endpoint", "internal/coordinator/group/insight",
				"internal/model"}},
		{Package: "internal/console/records", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client/scan", "internal/client/search", "internal/console/endpoint", "internal/record"}},
		{Package: "internal/console/topics", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/client/survey", "internal/console/endpoint", "internal/model", "internal/nodeinfo",
				"internal/release"}},
		{Package: "internal/console/transactions", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/client/transactors", "internal/console/endpoint"}},
		{Package: "internal/console", Layer: layerProcess, Alone: true,
			Beside: []string{"internal/client", "internal/console/access", "internal/console/cluster", "internal/console/configs", "internal/console/endpoint",
				"internal/console/groups", "internal/console/login", "internal/console/oidc", "internal/console/records", "internal/console/session",
				"internal/console/topics", "internal/console/transactions", "internal/model", "internal/release"}},
	}
}

// cliLayers are the chronik command line. A broker links only doctor/host of it.
func cliLayers() []Row {
	return []Row{
		{Package: "internal/doctor/host", Layer: layerFormat},
		{Package: "internal/doctor", Layer: layerProcess},
		{Package: "internal/doctor/gather", Layer: layerProcess, Beside: []string{"internal/client", "internal/doctor"}},

		{Package: "internal/cli", Layer: layerCommand},
		{Package: "internal/cli/access", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "internal/cli/backup", Layer: layerCommand,
			Beside: []string{"internal/cli", "internal/cli/backup/archive"}},
		{Package: "internal/cli/backup/archive", Layer: layerCommand},
		{Package: "internal/cli/cheat", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "internal/cli/cluster", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "internal/cli/doctor", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "internal/cli/group", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "internal/cli/logfile", Layer: layerCommand, Beside: []string{"internal/cli", "internal/cli/logfile/inspect"}},
		{Package: "internal/cli/logfile/inspect", Layer: layerCommand},
		{Package: "internal/cli/node", Layer: layerCommand,
			Beside: []string{"internal/cli", "internal/cli/cluster"}},
		{Package: "internal/cli/profile", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "internal/cli/topic", Layer: layerCommand,
			Beside: []string{"internal/cli"}},
		{Package: "internal/cli/txn", Layer: layerCommand, Beside: []string{"internal/cli"}},
		{Package: "cmd/chronik", Layer: layerCommand,
			Beside: []string{"internal/cli", "internal/cli/access", "internal/cli/backup", "internal/cli/cheat", "internal/cli/cluster",
				"internal/cli/doctor", "internal/cli/group", "internal/cli/logfile", "internal/cli/node", "internal/cli/profile",
				"internal/cli/topic", "internal/cli/txn"}},
	}
}

// benchLayers are chronik-bench, which knows brokers from outside.
func benchLayers() []Row {
	return []Row{
		{Package: "internal/bench/result", Layer: layerCommand, Alone: true},
		{Package: "internal/bench/payload", Layer: layerCommand, Alone: true},
		{Package: "internal/bench/measure", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/result"}},
		{Package: "internal/bench/verify", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/payload", "internal/bench/result"}},
		{Package: "internal/bench/machine", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/result"}},
		{Package: "internal/bench/requirement", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/result"}},
		{Package: "internal/bench/target", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/result", "internal/client"}},
		{Package: "internal/bench/load", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/measure", "internal/bench/payload", "internal/bench/result", "internal/bench/verify"}},
		{Package: "internal/bench/groups", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/machine", "internal/bench/measure", "internal/bench/payload", "internal/bench/result", "internal/bench/target",
				"internal/client"}},
		{Package: "internal/bench/output", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/result", "internal/printable"}},
		{Package: "internal/bench", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/load", "internal/bench/machine", "internal/bench/payload", "internal/bench/requirement", "internal/bench/result",
				"internal/bench/target", "internal/bench/verify", "internal/client"}},
		{Package: "cmd/chronik-bench", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/release", "internal/bench", "internal/bench/comparison", "internal/bench/limits", "internal/bench/load",
				"internal/bench/machine", "internal/bench/nodes", "internal/bench/output", "internal/bench/payload", "internal/bench/report",
				"internal/bench/requirement", "internal/bench/result", "internal/client", "internal/printable", "internal/bench/groups"}},
		{Package: "internal/bench/report", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/result", "internal/printable"}},
		{Package: "internal/bench/comparison", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/limits", "internal/bench/result", "internal/bench/report"}},
		{Package: "internal/bench/nodes", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/comparison", "internal/bench/report", "internal/client", "internal/nodes/cluster", "internal/nodes/command", "internal/nodes/install",
				"internal/nodes/kafka", "internal/nodes/process", "internal/setup"}},
		{Package: "internal/bench/limits", Layer: layerCommand, Alone: true, Beside: []string{"internal/vfs"}},
	}
}

// nodesLayers are what runs brokers' processes, ours and Kafka's.
func nodesLayers() []Row {
	return []Row{
		{Package: "internal/nodes", Layer: layerProcess, Alone: true},
		{Package: "internal/nodes/command", Layer: layerCommand, Alone: true},
		{Package: "internal/nodes/install", Layer: layerCommand, Alone: true, Beside: []string{"internal/nodes/command"}},
		{Package: "internal/nodes/kafka", Layer: layerCommand, Alone: true, Beside: []string{"internal/nodes/command", "internal/nodes/install"}},
		{Package: "internal/nodes/nets", Layer: layerCommand, Alone: true},
		{Package: "internal/nodes/cluster", Layer: layerCommand, Alone: true, Beside: []string{"internal/nodes", "internal/nodes/command", "internal/nodes/kafka"}},
		{Package: "internal/nodes/process", Layer: layerCommand, Alone: true},
	}
}

// testLayers are the command that drives whole brokers from outside. Nothing but it imports them.
func testLayers() []Row {
	return []Row{
		{Package: "test", Layer: layerCommand, Alone: true,
			Beside: []string{"test/acceptance", "test/catchup", "test/failover", "test/faults", "test/figures",
				"test/figures/many", "test/figures/metadata", "test/guard", "test/interop", "test/profile",
				"test/stress", "test/operator", "test/console"}},
		{Package: "test/checks", Layer: layerCommand, Alone: true, Beside: []string{"internal/nodes/command"}},
		{Package: "test/interop", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/nodes", "internal/nodes/command", "test/checks", "internal/nodes/install", "internal/nodes/kafka",
				"internal/nodes/cluster", "test/pages", "test/steady", "internal/acl", "internal/model",
				"internal/sasl/oauth/oauthtest", "internal/coordinator/group/tasks", "internal/coordinator/group/assignor"}},
		{Package: "test/clients/transactors/golang", Layer: layerCommand, Alone: true},
		{Package: "test/clients/secured/golang", Layer: layerCommand, Alone: true},
		{Package: "test/clients/members/golang", Layer: layerCommand, Alone: true},
		{Package: "test/steady", Layer: layerCommand, Alone: true},
		{Package: "test/pages", Layer: layerCommand, Alone: true},
		{Package: "test/acceptance", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/nodes", "internal/nodes/command", "test/checks", "internal/nodes/install", "internal/nodes/kafka", "internal/nodes/cluster"}},
		{Package: "test/failover", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/machine", "internal/nodes/command", "internal/nodes/install", "internal/nodes/kafka", "internal/nodes/cluster", "internal/nodes/nets"}},
		{Package: "test/catchup", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/machine", "internal/nodes/cluster"}},
		{Package: "test/operator", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/machine", "internal/nodes/cluster", "test/haystack"}},
		{Package: "test/haystack", Layer: layerCommand, Alone: true},
		{Package: "test/console", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/nodes/command", "internal/nodes/install", "test/console/stage"}},
		{Package: "test/console/stage", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/client", "internal/nodes/cluster", "internal/nodes/command", "internal/setup", "test/haystack"}},
		{Package: "test/guard", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/machine"}},
		{Package: "test/profile", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/nodes/cluster", "internal/bench/load", "internal/bench/machine", "internal/bench/payload", "internal/bench/target", "internal/client"}},
		{Package: "test/figures", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/machine", "internal/client", "internal/nodes", "internal/nodes/cluster", "internal/nodes/process"}},
		{Package: "test/figures/many", Layer: layerCommand, Alone: true, Beside: []string{"internal/bench/machine", "internal/nodes/cluster", "internal/nodes/process"}},
		{Package: "test/figures/metadata", Layer: layerCommand, Beside: []string{"internal/bench/machine"}},
		{Package: "test/stress/meter", Layer: layerCommand, Alone: true, Beside: []string{"internal/nodes/process"}},
		{Package: "test/stress/crowd", Layer: layerCommand, Alone: true},
		{Package: "test/stress", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/bench/load", "internal/bench/machine", "internal/bench/output", "internal/bench/payload", "internal/bench/result",
				"internal/bench/target", "internal/bench/verify", "internal/client", "internal/nodes/cluster", "internal/nodes/command", "internal/nodes/install", "internal/nodes/kafka",
				"internal/nodes/process", "test/stress/crowd", "test/stress/meter"}},
		{Package: "test/faults/history", Layer: layerCommand, Alone: true},
		{Package: "test/faults/checker", Layer: layerCommand, Alone: true, Beside: []string{"test/faults/history"}},
		{Package: "test/faults/disk", Layer: layerCommand, Alone: true},
		{Package: "test/faults/mount", Layer: layerCommand, Alone: true, Beside: []string{"test/faults/disk"}},
		{Package: "test/faults/plan", Layer: layerCommand, Alone: true},
		{Package: "test/faults/rot", Layer: layerCommand, Alone: true},
		{Package: "test/faults/admin", Layer: layerCommand, Alone: true},
		{Package: "test/faults/load", Layer: layerCommand, Alone: true, Beside: []string{"test/faults/history"}},
		{Package: "test/faults/cluster", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/nodes", "internal/nodes/nets", "test/faults/disk", "test/faults/mount"}},
		{Package: "test/faults", Layer: layerCommand, Alone: true,
			Beside: []string{"internal/nodes/install", "internal/nodes/kafka", "test/faults/admin", "test/faults/checker", "test/faults/cluster", "test/faults/disk",
				"test/faults/history", "test/faults/load", "test/faults/mount", "internal/nodes/nets", "test/faults/plan",
				"test/faults/rot"}},
	}
}

// Restriction keeps an import to the packages that need it.
type Restriction struct {
	Import string // a path, or one that ends with /... for all below it
	Only   []string
	Why    string
}

func restrictions() []Restriction {
	return []Restriction{
		{"go.etcd.io/raft/v3/...", []string{"internal/quorum"}, "the rest knows images, not Raft"},
		{"github.com/spf13/cobra", []string{"cmd/chronik", "cmd/chronik-bench", "cmd/chronik-server", "internal/cli/..."}, "commands are thin; the work is below them"},
		{"github.com/knadh/koanf/...", []string{"internal/config"}, "config alone reads flags, environment and files"},
		{"github.com/twmb/franz-go/pkg/kgo", []string{"internal/bench", "internal/bench/groups", "internal/bench/load", "internal/bench/verify", "internal/brokertest", "internal/cli/...", "internal/client/...", "internal/console/...", "test/console/...", "test/haystack", "internal/doctor/gather", "test/operator", "test/catchup", "internal/nodes/cluster", "test/clients/members/golang", "test/clients/secured/golang", "test/clients/transactors/golang", "test/failover", "test/faults/admin", "test/faults/load", "test/figures/many", "test/interop", "test/steady", "test/stress"}, "a broker is no client"},
		{"github.com/twmb/franz-go/pkg/kadm", []string{"internal/balance/remote", "internal/bench/nodes", "internal/bench/target", "internal/brokertest", "internal/cli/...", "internal/client/...", "internal/console/...", "test/console/...", "test/haystack", "internal/doctor/gather", "test/operator", "test/catchup", "test/failover", "test/faults/admin", "test/faults/load", "test/figures/many", "test/interop"}, "a broker is no client"},
		{"github.com/prometheus/...", nil, "its init costs a start; see docs/adr/0007"},
		{"net/http/...", []string{"internal/admin", "internal/cli", "internal/cli/node", "internal/client", "internal/console/...", "test/console/...", "internal/sasl/oauth", "internal/sasl/oauth/oauthtest", "test/figures/many", "test/interop", "test/profile", "test/stress/meter"}, "only the admin listener, the console, their readers and OAuth speak HTTP"},
		{"github.com/hanwen/go-fuse/v2/...", []string{"test/faults/mount"}, "the disk below it can be tested without a mount"},
		{"unsafe", nil, "bytes are bytes"},
		{"log", nil, "logs go to an injected slog.Logger"},
	}
}

// pure packages decide and do not act: no disk, no socket, no process.
func pure() []string {
	return []string{"internal/model", "internal/isr", "internal/settings", "internal/meta", "internal/controller", "internal/replica", "internal/throttle",
		"internal/acl", "internal/credential", "internal/quota", "internal/coordinator/codec", "internal/coordinator/group/assignor", "internal/coordinator/group/history",
		"internal/coordinator/group/tasks", "internal/coordinator/group/topology", "internal/share/inflight", "test/faults/checker", "test/faults/plan"}
}

// Imports checks that arrows point down. Tests may import what they need.
func Imports(t *Tree) []Problem {
	return importsBy(t, layers(), restrictions(), pure())
}

func importsBy(t *Tree, table []Row, limits []Restriction, pure []string) []Problem {
	rows := map[string]Row{}
	packages := t.packages()
	var found []Problem
	for _, r := range table {
		rows[r.Package] = r
		if packages[r.Package] == nil && !t.onlyTests(r.Package) {
			found = append(found, Problem{Path: r.Package, What: "has a row in the table of layers, and is not there"})
		}
	}
	for _, f := range t.Go {
		if f.Test {
			continue
		}
		row, known := rows[f.Dir()]
		if !known {
			found = append(found, Problem{Path: f.Path, What: "package is not in the table of layers: give it a row"})
			continue
		}
		for _, spec := range f.Syntax.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				continue // the parser has seen to that
			}
			if why := forbidden(row, imported, rows, limits, pure); why != "" {
				found = append(found, Problem{Path: f.Path, Line: t.line(spec.Pos()), What: why})
			}
		}
		if slices.Contains(pure, row.Package) {
			found = append(found, t.networking(f)...)
		}
	}
	return found
}

// networking finds what reaches out with package net, as opposed to what takes addresses apart.
func (t *Tree) networking(f GoFile) []Problem {
	acts := regexp.MustCompile(`^(Dial|Listen|Lookup|Resolve|FileConn|FileListener|Interface)`)
	var found []Problem
	ast.Inspect(f.Syntax, func(n ast.Node) bool {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "net" && acts.MatchString(selector.Sel.Name) {
			found = append(found, Problem{Path: f.Path, Line: t.line(n.Pos()), What: "net." + selector.Sel.Name + " acts; this package decides"})
		}
		return true
	})
	return found
}

// forbidden says why a package may not import another, or nothing.
func forbidden(row Row, imported string, rows map[string]Row, limits []Restriction, pure []string) string {
	if below, ours := strings.CutPrefix(imported, modulePath+"/"); ours {
		target, known := rows[below]
		switch {
		case !known:
			return fmt.Sprintf("imports %s, which is not in the table of layers", below)
		case row.Alone && !slices.Contains(row.Beside, below):
			return fmt.Sprintf("imports %s; %s imports nothing of the project", below, row.Package)
		case target.Layer < row.Layer || slices.Contains(row.Beside, below):
			return ""
		default:
			return fmt.Sprintf("imports %s of layer %d from layer %d", below, target.Layer, row.Layer)
		}
	}
	for _, limit := range limits {
		if covers(limit.Import, imported) && !slices.ContainsFunc(limit.Only, func(only string) bool { return covers(only, row.Package) }) {
			return fmt.Sprintf("imports %s: %s", imported, limit.Why)
		}
	}
	if slices.Contains(pure, row.Package) && slices.Contains([]string{"os", "os/exec", "syscall", "net/http"}, imported) {
		return fmt.Sprintf("imports %s; %s decides and does not act", imported, row.Package)
	}
	return ""
}

// covers reports whether a pattern names a package. One that ends with "/..." names those below too.
func covers(pattern, pkg string) bool {
	prefix, whole := strings.CutSuffix(pattern, "/...")
	return pkg == prefix || whole && strings.HasPrefix(pkg, prefix+"/")
}
