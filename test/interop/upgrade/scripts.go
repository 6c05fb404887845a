package upgrade

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

const (
	// scriptsAtOnce is small, because each script runs up to five nodes beside those of another suite.
	scriptsAtOnce = 3
	// scriptAttempts allows for the races of old scripts, which cannot be fixed in the history. A break fails every attempt.
	scriptAttempts = 3
	// scriptTimeout ends a script whose command hangs.
	scriptTimeout = 3 * time.Minute
)

// scriptTests returns the test that runs the scripts of each program in cmd.
func scriptTests() map[string]string {
	return map[string]string{"chronik": "TestScripts", "chronik-server": "TestCommandLine"}
}

// script is a command script of an earlier release.
type script struct {
	release string
	root    string // the copy of that release's test data
	name    string // its program and its file's name, as in chronik/topic
}

// path returns the script's file in a source tree.
func (sc script) path(root string) string {
	program, name := filepath.Split(sc.name)
	return filepath.Join(root, "cmd", program, "testdata", "script", name+".txtar")
}

// runScripts runs the command scripts of the earlier releases against this build, with this build's test programs. Only the lines
// in scriptDifferences may give other results.
func runScripts(s *harness.Suite) {
	var dir string
	var scripts []script
	defer func() { _ = os.RemoveAll(dir) }() // only temporary files would be left
	prepared := s.Check("take the releases' scripts from the history; each listed difference has its line", func(c *harness.Check) {
		var err error
		dir, err = os.MkdirTemp("", "chronik-scripts-")
		c.NoError(err)
		scripts = prepareScripts(c, dir)
		c.Exec(command.Line{Dir: c.Tools.Checkout(), Env: []string{"CGO_ENABLED=0"}, Limit: command.InstallMax,
			Args: []string{"go", "test", "-c", "-trimpath", "-vet=off", "-ldflags=-s -w", "-o", dir, "./cmd/chronik", "./cmd/chronik-server"}})
	})
	if !prepared {
		return
	}
	harness.ForEachLimited(scriptsAtOnce, scripts, func(_ int, sc script) {
		s.Check("release "+sc.release+": script "+sc.name, func(c *harness.Check) { sc.run(c, dir) })
	})
}

// prepareScripts writes the releases' scripts below dir, with their differences applied, and returns those to run.
func prepareScripts(c *harness.Check, dir string) (scripts []script) {
	var ofLater []difference
	for _, from := range slices.Backward(releasesToTest(c.Tools)) {
		own, texts := scriptDifferences()[from.release], map[string]string{}
		for _, sc := range extractScripts(c, from, filepath.Join(dir, from.release)) {
			text := readText(c, sc.path(sc.root))
			texts[sc.name] = text
			c.NoError(os.WriteFile(sc.path(sc.root), []byte(rewrite(sc.name, text, slices.Concat(ofLater, own))), 0o600))
			if !c.Options.CI || sc.isRunByCI(c, text) {
				scripts = append(scripts, sc)
			}
		}
		for _, d := range own {
			if !strings.Contains("\n"+texts[d.script], "\n"+d.was) {
				c.Failf("release %s has no line %q in %s; correct scriptDifferences", from.release, d.was, d.script)
			}
		}
		ofLater = append(ofLater, own...)
	}
	return scripts
}

// extractScripts copies the test data of a release's programs to a new directory, and returns its scripts.
func extractScripts(c *harness.Check, from release, root string) (scripts []script) {
	commit, err := from.find(c.Ctx, c.Tools.Checkout())
	c.NoError(err)
	c.NoError(os.Mkdir(root, 0o700))
	c.Exec(command.Line{Dir: c.Tools.Checkout(), Args: []string{"git", "archive", "-o", root + ".tar", commit, "cmd/*/testdata/*"}})
	c.Exec(command.Line{Dir: root, Args: []string{"tar", "-xf", root + ".tar"}})
	// The tests find the data directories of old clusters there.
	c.NoError(os.Symlink(filepath.Join(c.Tools.Checkout(), "internal"), filepath.Join(root, "internal")))
	for program := range scriptTests() {
		files, err := filepath.Glob(script{name: program + "/*"}.path(root))
		c.NoError(err)
		for _, file := range files {
			scripts = append(scripts, script{from.release, root, program + "/" + strings.TrimSuffix(filepath.Base(file), ".txtar")})
		}
	}
	if len(scripts) == 0 {
		c.Failf("release %s has no scripts", from.release)
	}
	return scripts
}

// isRunByCI reports whether the short form has a script with this text. It leaves out those that are marked as slow today, and
// those that go test runs anyway, since neither they nor the JSON fields that they pin have changed.
func (sc script) isRunByCI(c *harness.Check, text string) bool {
	today, comments := readText(c, sc.path(c.Tools.Checkout())), regexp.MustCompile(`(?m)^#.*\n`)
	if strings.Contains(today, "\nslow\n") {
		return false
	}
	return comments.ReplaceAllString(text, "") != comments.ReplaceAllString(today, "") ||
		strings.Contains(text, "\npinned ") && hasLostFields(c, sc.root)
}

// hasLostFields reports whether a release has pinned a JSON field that is no longer pinned.
func hasLostFields(c *harness.Check, root string) bool {
	const dir = "cmd/chronik/testdata/schema"
	files, err := os.ReadDir(filepath.Join(root, dir))
	c.NoError(err)
	for _, file := range files {
		today := readText(c, filepath.Join(c.Tools.Checkout(), dir, file.Name()))
		for field := range strings.Lines(readText(c, filepath.Join(root, dir, file.Name()))) {
			if !strings.Contains(today, field) {
				return true
			}
		}
	}
	return false
}

// readText returns the content of a file, or "" if it does not exist.
func readText(c *harness.Check, path string) string {
	data, err := os.ReadFile(path)
	if !errors.Is(err, os.ErrNotExist) {
		c.NoError(err)
	}
	return string(data)
}

// run runs the script with its test program, which is in dir.
func (sc script) run(c *harness.Check, dir string) {
	program, name, _ := strings.Cut(sc.name, "/")
	test := scriptTests()[program]
	server, err := filepath.Abs(c.Options.Server)
	c.NoError(err)
	line := command.Line{
		Name: sc.name, Dir: filepath.Join(sc.root, "cmd", program), Env: []string{"TEST_SERVER=" + server, "CHRONIK_SLOW=1"},
		Args: []string{filepath.Join(dir, program+".test"), "-test.v", fmt.Sprint("-test.timeout=", scriptTimeout),
			fmt.Sprintf("-test.run=^%s$/^%s$", test, name)},
		Limit: 2 * scriptTimeout, // the test's own timeout comes first, and stops the script's nodes
	}
	ran := regexp.MustCompile(`--- (PASS|SKIP): ` + test + "/" + name + " ") // a script skips itself on a system that it does not fit
	var out command.Output
	for range scriptAttempts {
		out = c.AnyCode(line)
		if out.Code == 0 && ran.MatchString(out.Stdout) {
			return
		}
	}
	c.Failf("%s\nFix the break. If the new result is right, or a listed line gives its old result again, correct scriptDifferences.",
		regexp.MustCompile(`(?m)FAIL: testdata.*`).FindString(out.Stdout))
}
