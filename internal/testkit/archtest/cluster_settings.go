package archtest

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// actsForCluster lists the directories whose code runs on the active controller, which may have a file of five lines (ADR 52).
var actsForCluster = []string{"internal/bucket/restorepoint", "internal/cluster/balancer", "internal/metadata/controller", "internal/mirror"}

// controllerOptions lists the types through which internal/node/broker configures that code.
var controllerOptions = []string{
	"balancer.Options", "controller.CreateTopic", "controller.Env", "membership.ActiveControllerOptions", "mirror.Options", "restorepoint.Options",
}

// ownOnController lists what those options may take from the node's own configuration.
var ownOnController = []string{
	"NodeID", "Cluster", // its peers, and the pace of its own heartbeats
	"MirrorSecretKey", "Remote.SecretKey", "Remote.Store.URL", // settings.NeededByAll
	"MirrorRegistryURLs", "MirrorTokenURLs", // they apply in addition to the cluster's lists
}

// ClusterSettings finds code that runs on the active controller, and gets a setting from that node's own file instead of from
// meta.ClusterSettings.
func ClusterSettings(t *Tree) []Problem {
	var found []Problem
	for _, f := range t.Go {
		var wrong []ast.Expr
		switch {
		case f.Test:
		case anyCovers(actsForCluster, f.Path):
			wrong = layersOfOneNode(f.Syntax)
		case f.Dir() == "internal/node/broker":
			wrong = ownConfigForController(f.Syntax)
		}
		for _, e := range wrong {
			found = append(found, Problem{
				Path: f.Path, Line: t.line(e.Pos()), What: "uses " + types.ExprString(e) + " on the active controller: read meta.ClusterSettings",
			})
		}
	}
	return found
}

// layersOfOneNode returns the calls that resolve the settings of a topic or group with the file of some node.
func layersOfOneNode(file *ast.File) (found []ast.Expr) {
	for n := range ast.Preorder(file) {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 || types.ExprString(call.Args[len(call.Args)-1]) == "nil" {
			continue
		}
		if s, ok := call.Fun.(*ast.SelectorExpr); ok && (s.Sel.Name == "TopicLayers" || s.Sel.Name == "GroupLayers") {
			found = append(found, s)
		}
	}
	return found
}

// ownConfigForController returns what the functions that build controllerOptions read of b.config, beyond ownOnController.
func ownConfigForController(file *ast.File) (found []ast.Expr) {
	for _, declaration := range file.Decls {
		var read []ast.Expr
		builds := false
		ast.Inspect(declaration, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CompositeLit:
				builds = builds || n.Type != nil && slices.Contains(controllerOptions, types.ExprString(n.Type))
			case *ast.SelectorExpr:
				field, ok := strings.CutPrefix(types.ExprString(n), "b.config")
				if ok && !slices.Contains(ownOnController, strings.TrimPrefix(field, ".")) {
					read = append(read, n)
				}
				return !ok
			}
			return true
		})
		if builds {
			found = append(found, read...)
		}
	}
	return found
}
