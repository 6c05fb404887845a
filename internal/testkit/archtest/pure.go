package archtest

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
)

// purePackages are the state machines and planners. They decide and do not act, so that the
// simulator can drive them and a seed gives the same run every time.
func purePackages() []string {
	return []string{
		"internal/platform/radix", "internal/platform/timeout", "internal/platform/tokens", "internal/platform/vfs/diskwatch/health",
		"internal/kafka/codec", "internal/kafka/history", "internal/kafka/isr", "internal/kafka/loss",
		"internal/kafka/model", "internal/kafka/settings",
		"internal/security/acl", "internal/security/credential", "internal/security/quota",
		"internal/log/durability", "internal/log/pacing", "internal/log/producers",
		"internal/metadata/balance", "internal/metadata/controller", "internal/metadata/meta",
		"internal/cluster/lifecycle", "internal/cluster/replica",
		"internal/bucket/restorepoint/rules", "internal/cluster/throttle", "internal/cluster/tierpolicy",
		"internal/node/adopt/plan", "internal/mirror/fetch/rules",
		"internal/coordinator/group", "internal/coordinator/group/assignor", "internal/coordinator/group/tasks",
		"internal/coordinator/group/topology", "internal/coordinator/share/inflight", "internal/coordinator/transaction",
		"internal/client/cut", "test/faults/checker", "test/faults/plan",
	}
}

// Purity checks that pure packages use no disk, socket, process, clock or goroutine.
func Purity(t *Tree) []Problem { return purityOf(t, purePackages()) }

func purityOf(t *Tree, pure []string) []Problem {
	acts := regexp.MustCompile(`^("(os|os/exec|syscall|net/http|.*/platform/(jobs|retry))"|net\.(Dial|Listen|Lookup|Resolve|File|Interface).*|` +
		`time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)|go)$`)
	var found []Problem
	packages := t.packages()
	for _, dir := range slices.Sorted(slices.Values(pure)) {
		if packages[dir] == nil {
			found = append(found, Problem{Path: dir, What: "is listed as pure, and does not exist"})
		}
		for _, f := range packages[dir] {
			ast.Inspect(f.Syntax, func(n ast.Node) bool {
				used := ""
				switch n := n.(type) {
				case *ast.ImportSpec:
					used = n.Path.Value
				case *ast.SelectorExpr:
					used = types.ExprString(n)
				case *ast.GoStmt:
					used = "go"
				}
				if acts.MatchString(used) {
					found = append(found, Problem{Path: f.Path, Line: t.line(n.Pos()), What: used + " acts; this package only decides"})
				}
				return true
			})
		}
	}
	return found
}
