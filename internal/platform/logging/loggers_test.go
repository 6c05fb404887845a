package logging

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// Users have these names in their scripts.
func TestReleasedLoggersStay(t *testing.T) {
	const released = `admin api audit broker certificate console coordinator coordinator.group coordinator.sharestate
		coordinator.transaction datadir membership partition peer quorum replication root sasl.oauth server share storage`
	for name := range strings.FieldsSeq(released) {
		if !slices.Contains(Names(), name) {
			t.Errorf("there is no logger %s", name)
		}
	}
}

// Every package of a node that logs has a logger, and every logger has a package that logs.
func TestLoggersAreThePackagesThatLog(t *testing.T) {
	const repository = "../../.."
	others := []string{"internal/tools/bench/", "internal/testkit/brokertest/", "internal/tools/localcluster/",
		"internal/testkit/sim/", "internal/testkit/embedded/"} // not part of a node
	used := map[string]bool{Root: true}
	err := fs.WalkDir(os.DirFS(repository), "internal", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		if slices.ContainsFunc(others, func(o string) bool { return strings.HasPrefix(file, o) }) || !logs(t, path.Join(repository, file)) {
			return nil
		}
		name := loggerOf(path.Dir(file))
		if name == Root {
			t.Errorf("%s logs, and has no row in loggerOfPackage", file)
		}
		used[name] = true
		return nil
	})
	require.NoError(t, err)
	for _, name := range Names() {
		if !used[name] {
			t.Errorf("%s logs nothing", name)
		}
	}
}

// logs reports whether a file calls something of a logger's.
func logs(t testing.TB, name string) bool {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
	require.NoError(t, err)
	found := false
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		method, ok := call.Fun.(*ast.SelectorExpr)
		if !ok || !slices.Contains([]string{"Debug", "Info", "Warn", "Error", "Log", "LogAttrs"}, method.Sel.Name) || len(call.Args) == 0 {
			return true
		}
		of := ""
		switch x := method.X.(type) {
		case *ast.Ident:
			of = x.Name
		case *ast.SelectorExpr:
			of = x.Sel.Name
		}
		found = found || strings.HasPrefix(strings.ToLower(of), "log")
		return true
	})
	return found
}
