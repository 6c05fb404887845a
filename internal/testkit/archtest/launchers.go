package archtest

import (
	"go/ast"
	"go/types"
)

// programUsers lists the directories and files that may start processes with nodes.Program.
var programUsers = []string{
	"internal/tools/nodes",
	"internal/tools/localcluster",       // the command chronik-server dev
	"internal/testkit/minio",            // an object store
	"test/interop/tiering/stores.go",    // other object stores
	"test/interop/adoption/commands.go", // kills commands, which are not nodes
}

// Launchers finds code, in tests too, that starts processes with nodes.Program instead of package nodes/cluster. The rule does
// not cover os/exec, since the syntax does not show which program a command runs.
func Launchers(t *Tree) []Problem {
	var found []Problem
	for _, f := range t.Go {
		if anyCovers(programUsers, f.Path) {
			continue
		}
		for n := range ast.Preorder(f.Syntax) {
			if name, ok := n.(*ast.SelectorExpr); ok && name.Sel.Name == "Program" && types.ExprString(name.X) == "nodes" {
				const what = "uses nodes.Program: start nodes with internal/tools/nodes/cluster"
				found = append(found, Problem{Path: f.Path, Line: t.line(n.Pos()), What: what})
			}
		}
	}
	return found
}
