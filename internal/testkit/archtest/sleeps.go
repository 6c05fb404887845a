package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// Sleeps finds tests that wait for real time to pass: with time.Sleep, with retry.Sleep, or by receiving from a new timer other
// than as one of several cases of a select. Sleeping is allowed where time is virtual; realTime says how that is recognised.
func Sleeps(t *Tree) []Problem {
	byDir := map[string][]GoFile{}
	for _, f := range t.Go {
		byDir[f.Dir()] = append(byDir[f.Dir()], f)
	}
	var sleeps []token.Pos
	for _, files := range byDir {
		timeouts := map[ast.Node]bool{}
		realTime(files, func(n ast.Node) {
			if s, ok := n.(*ast.SelectStmt); ok && len(s.Body.List) > 1 {
				markCases(s, timeouts)
			}
			if isSleep(n) && !timeouts[n] {
				sleeps = append(sleeps, n.Pos())
			}
		})
	}
	slices.Sort(sleeps)
	var found []Problem
	for _, at := range sleeps {
		const what = "a test sleeps in real time: wait for the event, poll with require.Eventually, or use testing/synctest"
		found = append(found, Problem{Path: t.positions.Position(at).Filename, Line: t.line(at), What: what})
	}
	return found
}

// markCases adds the channel operations of a select's cases to a set, but not the cases' bodies.
func markCases(s *ast.SelectStmt, set map[ast.Node]bool) {
	for _, clause := range s.Body.List {
		if operation := clause.(*ast.CommClause).Comm; operation != nil {
			for n := range ast.Preorder(operation) {
				set[n] = true
			}
		}
	}
}

// isSleep reports whether a node calls a sleep function, or receives from a timer that it creates.
func isSleep(n ast.Node) bool {
	receive, ok := n.(*ast.UnaryExpr)
	if !ok || receive.Op != token.ARROW {
		return slices.Contains([]string{"time.Sleep", "retry.Sleep"}, callee(n))
	}
	timer := ast.Unparen(receive.X)
	if field, ok := timer.(*ast.SelectorExpr); ok {
		timer = field.X
	}
	return slices.Contains([]string{"time.After", "time.Tick", "time.NewTimer", "time.NewTicker"}, callee(timer))
}

// callee returns the name of what a call calls, or "" for any other node.
func callee(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		return types.ExprString(call.Fun)
	}
	return ""
}
