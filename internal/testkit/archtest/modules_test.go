package archtest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

const checkout = "../../.."

// runGo runs the go command in the checkout, with GOWORK set to workspace.
func runGo(t *testing.T, workspace string, args ...string) string {
	t.Helper()
	for _, name := range []string{"go.mod", "go.work", "test/go.mod"} {
		_, err := os.Stat(filepath.Join(checkout, name)) // tells Go's test cache that the result depends on the file
		require.NoError(t, err)
	}
	command := exec.CommandContext(t.Context(), "go", args...)
	command.Dir = checkout
	// Git refuses to describe a checkout that belongs to another user.
	command.Env = append(command.Environ(), "GOWORK="+workspace, "GOFLAGS="+os.Getenv("GOFLAGS")+" -buildvcs=false")
	command.Stderr = t.Output()
	out, err := command.Output()
	require.NoError(t, err)
	return string(out)
}

// Everybody who imports chroniktest inherits the requirements in go.mod as minimum versions.
func TestGoModRequiresOnlyWhatTheProgramsLink(t *testing.T) {
	forWhiteBoxTests := []string{"go.uber.org/goleak", "pgregory.net/rapid"}
	linked := strings.Fields(runGo(t, "off", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", "./cmd/...", "./chroniktest"))
	var file struct {
		Require []struct {
			Path     string
			Indirect bool
		}
		Replace, Exclude []any
	}
	require.NoError(t, json.Unmarshal([]byte(runGo(t, "off", "mod", "edit", "-json")), &file))
	for _, r := range file.Require {
		if !r.Indirect && !slices.Contains(linked, r.Path) && !slices.Contains(forWhiteBoxTests, r.Path) {
			t.Errorf("no program links %s: move the tests that need it below test/, and run go mod tidy", r.Path)
		}
	}
	if len(file.Replace)+len(file.Exclude) > 0 {
		t.Error("go install refuses a module whose go.mod has replace or exclude")
	}
}

// Tests run in the workspace, while releases and go install read only go.mod.
func TestTheWorkspaceBuildsWhatIsReleased(t *testing.T) {
	list := []string{"list", "-deps", "-f", "{{.ImportPath}} {{with .Module}}{{.Version}}{{end}} {{.DefaultGODEBUG}}", "./cmd/..."}
	tested := strings.Split(runGo(t, "auto", list...), "\n")
	for released := range strings.SplitSeq(runGo(t, "off", list...), "\n") {
		if !slices.Contains(tested, released) {
			t.Errorf("a release has %q, and the workspace does not: align go.mod with test/go.mod and go.work", released)
		}
	}
}

func TestChroniktestLinksNoConsoleAndNoTools(t *testing.T) {
	const ours = modulePath + "/internal/"
	unwanted := []string{
		ours + "gateway/console", ours + "client/admin", ours + "tools", ours + "testkit",
		"github.com/spf13/cobra", "github.com/rogpeppe/go-internal", "go.uber.org/goleak", "pgregory.net/rapid",
	}
	needed := []string{
		ours + "gateway/console/consoleconfig", ours + "testkit/embedded", ours + "testkit/inprocess",
		// A mirror reads its source's inventory with these.
		ours + "client/admin/holdings", ours + "client/admin/access", ours + "client/admin/configs", ours + "client/admin/mirrors",
	}
	for linked := range strings.FieldsSeq(runGo(t, "off", "list", "-deps", "./chroniktest")) {
		if anyCovers(unwanted, linked) && !slices.Contains(needed, linked) {
			t.Errorf("chroniktest links %s, which no test can use", linked)
		}
	}
}

// go install PROGRAM@VERSION ignores the godebug lines of go.mod, but not a directive in the program's source.
func TestInstalledProgramsKeepTheGodebugSettings(t *testing.T) {
	var file struct{ GoDebug []struct{ Key, Value string } }
	require.NoError(t, json.Unmarshal([]byte(runGo(t, "off", "mod", "edit", "-json")), &file))
	if len(file.GoDebug) == 0 {
		t.Fatal("go.mod has no godebug line")
	}
	for _, program := range []string{"chronik", "chronik-bench", "chronik-server"} {
		source, err := os.ReadFile("../../../cmd/" + program + "/main.go")
		require.NoError(t, err)
		for _, setting := range file.GoDebug {
			if directive := "//go:debug " + setting.Key + "=" + setting.Value; !strings.Contains(string(source), directive) {
				t.Errorf("%s lacks %s", program, directive)
			}
		}
	}
}
