package archtest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// layers lists directories bottom first, as ARCHITECTURE.md draws them. A package counts as the
// longest entry that covers it. It may import packages of that entry and of earlier layers, but
// not the other entries of its own layer.
func layers() [][]string {
	return slices.Concat(
		folder("platform", "bounded errno fips headroom histogram jobs logging loopback plaintext pattern printable release retry "+
			"sendfile timeout tokens tuning turns",
			"units vfs", "host objstore properties"),
		folder("kafka", "codec isr model", "history loss record settings wire", "extension"),
		folder("schema"),
		folder("security", "acl certificate credential proxy quota sealing", "sasl"),
		folder("log", "durability journal pacing segment", "producers", "storage tier", "datadir"),
		folder("metadata", "balance meta", "controller", "kraft quorum"),
		folder("cluster", "lifecycle peer replica throttle tierpolicy", "partition", "membership replication", "balancer bootstrap relay",
			"repair"),
		folder("coordinator", "coordinatortest", "sharestate", "group share transaction"),
		folder("bucket", "tiering", "restorepoint", "restore"),
		folder("client"),
		folder("mirror"),
		folder("gateway", "memory", "body forward oidc", "login", "console records"),
		folder("node", "audit change httpserver server telemetry timeline validate", "httpapi registry", "api", "config metrics", "admin adopt", "broker"),
		folder("tools", "flaghelp kubernetes nodes setup", "bench cli localcluster"),
		folder("testkit", "inprocess lazygc logtest minio require", "embedded fixture kafkadir observer testclient",
			"archtest brokertest modeltest monthtest scripts sim sweep virtual", "explore"),
		[][]string{{"chroniktest", "cmd", "examples", "packaging", "test"}},
	)
}

// folder returns the layers of a folder below internal: the folder itself, and then each group
// of its packages, given as names separated by spaces.
func folder(name string, groups ...string) [][]string {
	root := "internal/" + name
	all := [][]string{{root}}
	for _, group := range groups {
		all = append(all, strings.Fields(root+"/"+strings.ReplaceAll(group, " ", " "+root+"/")))
	}
	return all
}

// Restriction forbids imports that the layers would allow.
type Restriction struct {
	Imports []string // import paths, each with all below it
	In      []string // the directories that it applies to; empty: all
	Except  []string // the directories that it does not apply to
	Why     string
}

func restrictions() []Restriction {
	const ours, stores = modulePath + "/internal/", "internal/platform/objstore/"
	return []Restriction{
		{
			Imports: []string{ours + "log", ours + "metadata", ours + "cluster", ours + "coordinator", ours + "bucket", ours + "node"},
			In: []string{"internal/client", "internal/gateway", "internal/tools/bench", "internal/tools/nodes", "cmd/chronik-bench", "test",
				"internal/mirror/fence", "internal/mirror/reverse", "internal/mirror/source"},
			// The first runs in a node. The others use the balancer's planner, Kafka's assignors for comparison, and the metadata image.
			Except: []string{"internal/mirror/reverse/steps", "internal/client/rebalance", "test/interop", "test/measure/metadata"},
			Why:    "a client knows a node only by Kafka's protocol",
		},
		{Imports: []string{ours}, In: []string{"packaging", "internal/testkit/archtest", "internal/testkit/sim/mistakes"},
			Why: "it works on the sources, and must not depend on them"},
		{Imports: []string{modulePath}, In: []string{"examples"}, Why: "users copy an example out of the repository"},
		{Imports: []string{"go.etcd.io/raft/v3"}, Except: []string{"internal/metadata/quorum"}, Why: "the rest knows images, not Raft"},
		{Imports: []string{"github.com/spf13/cobra"}, Except: []string{"cmd", "internal/tools/cli"}, Why: "commands are thin"},
		{
			Imports: []string{"github.com/twmb/franz-go/pkg/kgo", "github.com/twmb/franz-go/pkg/kadm"},
			Except: []string{"internal/client", "internal/gateway", "internal/mirror", "internal/tools", "internal/testkit/brokertest",
				"internal/testkit/modeltest", "internal/testkit/monthtest", "internal/testkit/sweep", "internal/testkit/testclient",
				"internal/testkit/virtual", "internal/testkit/embedded", "internal/testkit/fixture", "examples", "packaging/check", "test"},
			Why: "a broker is a client only of a mirror's source",
		},
		{
			Imports: []string{"net/http"},
			Except: []string{"internal/security/sasl/oauth", "internal/client", "internal/gateway", "internal/node/admin",
				"internal/node/httpapi", "internal/node/httpserver", "internal/testkit/brokertest", "internal/testkit/embedded",
				"internal/tools/cli", "internal/tools/kubernetes", "test", stores + "azurestore", stores + "httpstore", stores + "open",
				stores + "s3store"},
			Why: "only the HTTP listeners, the gateways, their clients, OAuth, object stores and the chart's pods speak HTTP",
		},
		{Imports: []string{"github.com/minio/minio-go/v7"}, Except: []string{stores + "s3store"}, Why: "the rest knows objstore.Store"},
		{Imports: []string{"github.com/prometheus"}, Why: "its init slows the start; see docs/adr/0007"},
		{Imports: []string{"github.com/hanwen/go-fuse/v2"}, Except: []string{"test/faults/mount"},
			Why: "the simulated disk must be testable without a mount"},
		{Imports: []string{"unsafe"}, Except: []string{"internal/platform/vfs"}, // reads a buffer's address, to align it
			Why: "no gain has been worth the loss of memory safety"},
	}
}

// Imports checks that imports point down and keep to the restrictions. Tests may import anything.
func Imports(t *Tree) []Problem { return importsBy(t, layers(), restrictions()) }

func importsBy(t *Tree, layers [][]string, limits []Restriction) []Problem {
	var found []Problem
	for _, entry := range slices.Concat(layers...) {
		if !slices.ContainsFunc(t.Go, func(f GoFile) bool { return covers(entry, f.Dir()) }) {
			found = append(found, Problem{Path: entry, What: "is in the table of layers, and does not exist"})
		}
	}
	for _, f := range t.Go {
		if f.Test {
			continue
		}
		if entry, _ := layerOf(layers, f.Dir()); entry == "" {
			found = append(found, Problem{Path: f.Path, What: "package is not in the table of layers: add it"})
			continue
		}
		for _, spec := range f.Syntax.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			if why := forbidden(f.Dir(), imported, layers, limits); why != "" {
				found = append(found, Problem{Path: f.Path, Line: t.line(spec.Pos()), What: "imports " + imported + ": " + why})
			}
		}
	}
	return found
}

// forbidden says why a directory may not import a package, or returns "".
func forbidden(dir, imported string, layers [][]string, limits []Restriction) string {
	if imported == "log" {
		return "logs go to an injected slog.Logger"
	}
	for _, r := range limits {
		if anyCovers(r.Imports, imported) && (r.In == nil || anyCovers(r.In, dir)) && !anyCovers(r.Except, dir) {
			return r.Why
		}
	}
	target, ours := strings.CutPrefix(imported, modulePath+"/")
	from, fromLayer := layerOf(layers, dir)
	to, toLayer := layerOf(layers, target)
	if ours && from != to && toLayer >= fromLayer {
		return fmt.Sprintf("%s is not below %s in the table of layers", to, from)
	}
	return ""
}

// layerOf returns the longest entry that covers a directory, and the index of its layer.
func layerOf(layers [][]string, dir string) (entry string, layer int) {
	for i, entries := range layers {
		for _, e := range entries {
			if covers(e, dir) && len(e) > len(entry) {
				entry, layer = e, i
			}
		}
	}
	return entry, layer
}

// covers reports whether a path is root or below it.
func covers(root, path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(root, "/")+"/")
}

func anyCovers(roots []string, path string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return covers(root, path) })
}
