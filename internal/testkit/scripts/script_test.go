package scripts

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/chronik/chronik/internal/testkit/require"
)

var update = flag.Bool("update", false, "write the output in testdata anew")

func scriptPaths(t *testing.T) []string {
	paths, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	return paths
}

func read(t *testing.T, path string) string {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return strings.ReplaceAll(string(data), "\r\n", "\n")
}

func TestScripts(t *testing.T) {
	for _, path := range scriptPaths(t) {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			script := read(t, path)
			got, err := Run(script)
			require.NoError(t, err)
			switch {
			case got == script:
			case *update:
				require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
			default:
				t.Errorf("the output has changed; if that is right, run this test with -update, and mend the script's comments\n%s",
					diff.Diff(path, []byte(script), "today", []byte(got)))
			}
		})
	}
}

// The rules are counted in the source, as the cases of Supervisor.choose, so that a new one cannot be overlooked.
func TestEachElectionRuleDecidesInAScript(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "../../metadata/controller/election_rules.go", nil, 0)
	require.NoError(t, err)
	rules := 0
	for _, declared := range file.Decls {
		if f, ok := declared.(*ast.FuncDecl); ok && f.Name.Name == "choose" {
			for n := range ast.Preorder(f) {
				if _, ok := n.(*ast.CaseClause); ok {
					rules++
				}
			}
		}
	}
	if named := len(ruleNames) - 1; rules != named {
		t.Fatalf("Supervisor.choose has %d rules, and ruleNames has %d", rules, named)
	}
	var outputs []string
	for _, path := range scriptPaths(t) {
		output, err := Run(read(t, path))
		require.NoError(t, err)
		outputs = append(outputs, output)
	}
	for rule := 1; rule <= rules; rule++ {
		if decides := regexp.MustCompile(fmt.Sprintf(`(?m)^%scontroller +rule %d: `, indent, rule)); !slices.ContainsFunc(outputs, decides.MatchString) {
			t.Errorf("rule %d (%s) decides in no script", rule, ruleNames[rule])
		}
	}
}

func TestTheReadmeListsEachScript(t *testing.T) {
	readme := read(t, "README.md")
	for _, path := range scriptPaths(t) {
		if !strings.Contains(readme, "("+filepath.ToSlash(path)+")") {
			t.Errorf("README.md has no link to %s", path)
		}
	}
}

// A verb that silently did nothing would leave a script whose comments tell of something that has not happened.
func TestAVerbThatMakesNoSenseIsAnError(t *testing.T) {
	for _, c := range []struct{ script, want string }{
		{"sync 1", "line 1, \"sync 1\": a script begins with the verb cluster"},
		{"cluster nodes=3", "is no setting"},
		{"cluster replicas=2 leader=3", "none of the 2 replicas"},
		{"cluster min.insync.replicas=0", "refuses to create"},
		{"cluster\nflush 1", "there is no verb"},
		{"cluster\nappend 1 2", "write it like"},
		{"cluster\ncrash 4", "there is no node"},
		{"cluster\ndeliver 1", "two different parties"},
		{"cluster\ndeliver 1 2", "no message is on its way"},
		{"cluster\ndrop 1 2", "no message is on its way"},
		{"cluster\nsync 2", "nothing to sync"},
		{"cluster\nheal 1 2", "changes nothing"},
		{"cluster\ncrash 2\nsync 2", "runs no replica"},
		{"cluster\nstart controller", "up already"},
		{"cluster\ntick", "give a duration"},
	} {
		if _, err := Run(c.script); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got the error %v, want one with %q", c.script, err, c.want)
		}
	}
}

// So -update cannot turn such a loss into expected output.
func TestALostCommitIsAnError(t *testing.T) {
	c := new(cluster)
	c.begin(setup{replicas: 3, minInsync: 2, leader: 1, records: 10})
	c.acknowledged = append(c.acknowledged, batch{from: 10, end: 12, epoch: firstEpoch, acksAll: true})
	require.NoError(t, c.do("crash", []string{"1"}))
	require.NoError(t, c.do("run", nil))
	require.Equal(t, fmt.Sprint(c.broken), "a clean election has lost offsets 10-11 (acks=all)")
}

// Nor this: the followers forget their promises, and so elect a successor while the leader counts on their backing.
func TestTwoLeadersThatServeAreAnError(t *testing.T) {
	c := new(cluster)
	c.begin(setup{replicas: 3, minInsync: 2, leader: 1})
	require.NoError(t, c.do("cut", []string{"1", "controller"}))
	require.NoError(t, c.do("run", []string{"1.79s"}))
	require.NoError(t, c.do("cut", []string{"1", "2", "3"}))
	for _, n := range c.nodes[1:] {
		n.promises = newLeases(n.id, c.began).promises
	}
	require.NoError(t, c.do("run", []string{"100ms"}))
	require.Equal(t, fmt.Sprint(c.broken), "nodes 2 and 1 serve at the same time")
}
