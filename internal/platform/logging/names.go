package logging

import (
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"
)

// Root is the logger whose level applies to all loggers without one of their own.
const Root = "root"

// loggerOfPackage names the logger of a package and of the packages below it. Users set levels by
// these names, so a name stays when its code moves. A test compares the table with the sources.
var loggerOfPackage = map[string]string{
	"internal/node/admin":              "admin",
	"internal/node/adopt":              "broker",
	"internal/node/api":                "api",
	"internal/node/audit":              "audit",
	"internal/node/broker":             "broker",
	"internal/node/config":             "broker",
	"internal/cluster/balancer":        "broker",
	"internal/cluster/bootstrap":       "broker",
	"internal/security/certificate":    "certificate",
	"internal/gateway/console":         "console",
	"internal/coordinator":             "coordinator",
	"internal/coordinator/group":       "coordinator.group",
	"internal/coordinator/sharestate":  "coordinator.sharestate",
	"internal/coordinator/transaction": "coordinator.transaction",
	"internal/node/httpapi":            "http",
	"internal/node/httpserver":         "http",
	"internal/log/datadir":             "datadir",
	"internal/cluster/membership":      "membership",
	"internal/mirror":                  "mirror",
	"internal/cluster/partition":       "partition",
	"internal/cluster/repair":          "partition",
	"internal/cluster/peer":            "peer",
	"internal/metadata/quorum":         "quorum",
	"internal/cluster/replication":     "replication",
	"internal/security/sasl/oauth":     "sasl.oauth",
	"internal/node/validate":           "validation",
	"internal/node/server":             "server",
	"internal/coordinator/share":       "share",
	"internal/log/producers":           "storage",
	"internal/log/storage":             "storage",
	"internal/log/tier":                "tiering",
	"internal/bucket/tiering":          "tiering",
	"internal/bucket/restorepoint":     "tiering",
	"internal/bucket/restore":          "tiering",
}

// Names returns the names of all loggers, sorted.
func Names() []string {
	names := append(slices.Collect(maps.Values(loggerOfPackage)), Root)
	slices.Sort(names)
	return slices.Compact(names)
}

// loggerAt returns the logger of the code at a program counter.
func loggerAt(pc uintptr) string {
	frame, _ := runtime.CallersFrames([]uintptr{pc}).Next()
	_, function, _ := strings.Cut(frame.Function, "/chronik/chronik/")
	directory, _, _ := strings.Cut(function, ".")
	return loggerOf(directory)
}

// loggerOf returns the logger of a directory, given from the module's root.
func loggerOf(directory string) string {
	for ; directory != "."; directory = path.Dir(directory) {
		if name, ok := loggerOfPackage[directory]; ok {
			return name
		}
	}
	return Root
}
