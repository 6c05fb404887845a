package mistakes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Build compiles programs and tests that contain all mistakes.
type Build struct {
	root    string // the module root
	dir     string // holds the changed sources and the programs
	overlay string
	built   map[string]bool // by the program's path
}

// Timeouts of a test without and with an active mistake. A test that times out with the mistake has found it. So a slow test
// gets more: plantedSlowdownMax times what it has taken without the mistake.
const (
	cleanTimeout       = time.Minute
	plantedTimeout     = 5 * time.Second
	plantedSlowdownMax = 5
)

// NewBuild writes the changed sources below dir. It has to run within the module.
func NewBuild(ctx context.Context, dir string) (*Build, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/chronik/chronik").Output()
	root := strings.TrimSpace(string(out))
	if err != nil || root == "" {
		return nil, errors.New("mistakes are planted in chronik's sources: run it there, with Go installed")
	}
	b := &Build{root: root, dir: dir, overlay: filepath.Join(dir, "overlay.json"), built: map[string]bool{}}
	files, err := plant(root, Table())
	if err != nil {
		return nil, err
	}
	replace := map[string]string{}
	for name, text := range files {
		to := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		replace[filepath.Join(root, filepath.FromSlash(name))] = to
		if err := os.WriteFile(to, text, 0o600); err != nil {
			return nil, err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	return b, os.WriteFile(b.overlay, text, 0o600)
}

// Command builds a main package, and returns the program's path.
func (b *Build) Command(ctx context.Context, dir string) (string, error) {
	return b.build(ctx, dir, "build")
}

// Tests builds the tests of a package. The program has to run in the package's directory.
func (b *Build) Tests(ctx context.Context, dir string) (string, error) {
	return b.build(ctx, dir, "test", "-c")
}

func (b *Build) build(ctx context.Context, dir string, how ...string) (string, error) {
	program := filepath.Join(b.dir, strings.ReplaceAll(dir, "/", "-")+".program")
	if b.built[program] {
		return program, nil
	}
	cmd := exec.CommandContext(ctx, "go", append(how, "-buildvcs=false", "-overlay", b.overlay, "-o", program, "./"+dir)...)
	cmd.Dir = b.root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s with its mistakes: %w\n%s", dir, err, out)
	}
	b.built[program] = true
	return program, nil
}

// Environment returns the environment that activates a mistake in a process; "" activates none.
func Environment(mistake string) []string {
	return append(os.Environ(), Variable+"="+mistake)
}

// Find runs the test that finds a mistake. It returns the test's output if the test fails, and "" if it
// passes. The test has to pass without the mistake.
func (b *Build) Find(ctx context.Context, m Mistake) (output string, err error) {
	program, err := b.Tests(ctx, m.Package)
	if err != nil {
		return "", err
	}
	if m.Kind != "" {
		return b.findSeed(ctx, program, m)
	}
	run := func(mistake string, limit time.Duration) (out string, passed bool) {
		cmd := exec.CommandContext(ctx, program, "-test.run", "^"+m.Test+"$", "-test.v", "-test.failfast", "-test.timeout", limit.String())
		// A property test would shrink its failure, and save it among the sources.
		cmd.Dir, cmd.Env = filepath.Join(b.root, m.Package), append(Environment(mistake), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
		text, err := cmd.CombinedOutput()
		return string(text), err == nil && strings.Contains(string(text), "--- PASS: "+m.Test)
	}
	began := time.Now()
	if out, passed := run("", cleanTimeout); !passed {
		return "", fmt.Errorf("%s of %s does not pass without %s:\n%s", m.Test, m.Package, m.Name, out)
	}
	out, passed := run(m.Name, max(plantedTimeout, plantedSlowdownMax*time.Since(began)))
	if passed || ctx.Err() != nil {
		return "", ctx.Err()
	}
	return out, nil
}

// modelSeedsMax is the most seeds that the model test runs per mistake. The rarest mistake needs a few hundred.
const modelSeedsMax = 3000

// findSeed runs seeds of the model test until one fails with the mistake's Kind, and returns the line
// that reports it. That seed must not fail in this way without the mistake.
func (b *Build) findSeed(ctx context.Context, program string, m Mistake) (output string, err error) {
	failure := regexp.MustCompile(`seed (\d+): ` + regexp.QuoteMeta(m.Kind) + `: .*\n`)
	run := func(mistake, from string, seeds int) []string {
		cmd := exec.CommandContext(ctx, program, "-test.run", "^"+m.Test+"$", "-test.timeout", "0",
			"-model.kind", m.Kind, "-model.from", from, "-model.seeds", strconv.Itoa(seeds), "-model.shrink=false",
			"-model.tiered="+strconv.FormatBool(m.Tiered), "-model.mirrored="+strconv.FormatBool(m.Mirrored),
			"-model.schemas="+strconv.FormatBool(m.Schemas))
		cmd.Dir, cmd.Env = filepath.Join(b.root, m.Package), Environment(mistake)
		text, _ := cmd.CombinedOutput() // the output decides, not the exit code
		return failure.FindStringSubmatch(string(text))
	}
	found := run(m.Name, "1", modelSeedsMax)
	if found == nil {
		return "", ctx.Err()
	}
	if genuine := run("", found[1], 1); genuine != nil {
		return "", fmt.Errorf("the model test fails without %s too: %s", m.Name, genuine[0])
	}
	return found[0], ctx.Err()
}
