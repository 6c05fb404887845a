package archtest

import (
	"os"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// TestRepository holds the module to every rule. A rule that is wrong for good code is to be
// changed here, not worked around there.
func TestRepository(t *testing.T) {
	tree, err := Load(os.DirFS("../../.."))
	require.NoError(t, err)
	if len(tree.Go) < 50 {
		t.Fatalf("%d Go files: this is not the module", len(tree.Go))
	}
	rules := []struct {
		name string
		rule func(*Tree) []Problem
	}{
		{"imports point down", Imports},
		{"pure packages do not act", Purity},
		{"if headers hide no side effect", IfHeaders},
		{"packages say what they are", PackageDocs},
		{"package names say something", PackageNames},
		{"files and functions are short", Sizes},
		{"no init functions", InitFunctions},
		{"no mutable package variables", PackageState},
		{"no sleeping tests", Sleeps},
		{"one package starts nodes", Launchers},
		{"one table has the notes of mirrors", RawMirrorNotes},
		{"one table knows clients by name", ClientNames},
		{"the active controller reads the cluster's settings", ClusterSettings},
		{"an ordinary partition reads without the optional features", FeaturesInPartition},
		{"one function quotes commands", PastedCommands},
		{"no unfinished work", UnfinishedWork},
		{"links lead somewhere", Links},
	}
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			for _, p := range r.rule(tree) {
				t.Error(p)
			}
		})
	}
}
