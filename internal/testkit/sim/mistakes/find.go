package mistakes

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Finding is the result of the search for a mistake.
type Finding struct {
	By      string // the checker or the test that has found it; "" after a miss
	Seed    uint64 // 0 if no seed has found it
	Details string
	Took    time.Duration // without the build
}

const (
	// patience ends a test that hangs. It is far more than any test needs on a busy machine, and a test that reaches it has found nothing.
	patience = 30 * time.Minute
	// A mistake that Hangs is found if its test takes hangMin, and hangFactor times as long as without the mistake.
	hangMin    = 5 * time.Second
	hangFactor = 10
	// tries is how often a test or a remembered seed may miss its mistake, since goroutines are scheduled differently in each run.
	tries = 3
	// modelSeedsMax is the most seeds that the model test runs per mistake. The rarest mistake needs a few hundred.
	modelSeedsMax = 3000
)

// Find runs the test that has to find a mistake, and that has to pass without it. If that is the model test's search through seeds,
// it follows the hint first, and then runs seeds in so many workers.
func (b *Build) Find(ctx context.Context, m Mistake, hint Hint, workers int) (f Finding, err error) {
	program, err := b.Tests(ctx, m.Package)
	if err != nil {
		return f, err
	}
	began := time.Now()
	switch {
	case m.Kind == "":
		f, err = b.findByTest(ctx, program, m)
	case hint.Scenario != "":
		saved := m
		saved.Test = "TestScenarios/" + hint.Scenario
		if f, err = b.findByTest(ctx, program, saved); f.By != "" || err != nil {
			break
		}
		fallthrough
	default:
		f, err = b.findSeed(ctx, program, m, hint.Seed, workers)
	}
	f.Took = time.Since(began)
	return f, err
}

// ending is how a run of a test has ended.
type ending int

const (
	passed ending = iota
	failed
	timedOut
	undecided // the test was skipped, does not exist, or was killed
)

// endingOf reads the exit code and the verbose output of a test program.
func endingOf(test string, code int, output string) ending {
	switch {
	case strings.Contains(output, "panic: test timed out after"), strings.Contains(output, "SIGQUIT: quit"): // the latter ends the model's workers
		return timedOut
	case code == 0 && strings.Contains(output, "--- PASS: "+test+" "):
		return passed
	case code > 0 && strings.Contains(output, "=== RUN"):
		return failed
	}
	return undecided
}

// testRun is one run of a test.
type testRun struct {
	ending ending
	output string
	took   time.Duration
}

// runTest runs m's test with the mistake of the given name, or with none.
func (b *Build) runTest(ctx context.Context, program string, m Mistake, active string, limit time.Duration, args ...string) testRun {
	pattern := "^" + strings.ReplaceAll(m.Test, "/", "$/^") + "$"
	cmd := exec.CommandContext(ctx, program, "-test.run", pattern, "-test.v", "-test.failfast", "-test.timeout", limit.String())
	if m.Package == modelDir {
		cmd.Args = append(cmd.Args, "-model.patience", patience.String())
	}
	cmd.Args = append(cmd.Args, args...)
	// A property test would shrink its failure, and save it among the sources.
	cmd.Dir, cmd.Env = filepath.Join(b.root, m.Package), append(Environment(active), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
	began := time.Now()
	text, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return testRun{ending: undecided, output: err.Error()}
	}
	return testRun{endingOf(m.Test, cmd.ProcessState.ExitCode(), string(text)), string(text), time.Since(began)}
}

// runSound runs m's test without a mistake, once for all mistakes that name the test.
func (b *Build) runSound(ctx context.Context, program string, m Mistake) testRun {
	once, _ := b.sound.LoadOrStore(m.Package+" "+m.Test, sync.OnceValue(func() testRun { return b.runTest(ctx, program, m, "", patience) }))
	return once.(func() testRun)()
}

func (b *Build) findByTest(ctx context.Context, program string, m Mistake) (Finding, error) {
	sound := b.runSound(ctx, program, m)
	if sound.ending != passed {
		return Finding{}, fmt.Errorf("%s of %s does not pass without the mistake:\n%s", m.Test, m.Package, sound.output)
	}
	limit := patience
	if m.Hangs {
		limit = max(hangMin, hangFactor*sound.took)
	}
	for range tries {
		switch r := b.runTest(ctx, program, m, m.Name, limit); {
		case r.ending == failed && m.Kind != "" && !strings.Contains(r.output, ": "+m.Kind+": "): // it has to be that check
		case r.ending == failed, r.ending == timedOut && m.Hangs:
			return Finding{By: m.Test, Details: r.output}, nil
		case r.ending != passed:
			return Finding{}, fmt.Errorf("%s of %s has neither passed nor failed; if the mistake makes it hang, set Hangs:\n%s", m.Test, m.Package, r.output)
		}
	}
	return Finding{Details: fmt.Sprintf("%s of %s does not notice the mistake", m.Test, m.Package)}, nil
}

// findSeed runs seeds of the model test until one fails with the mistake's Kind. That seed must not fail in this way without the
// mistake. A seed that times out has a failure of another kind, so it finds nothing.
func (b *Build) findSeed(ctx context.Context, program string, m Mistake, remembered uint64, workers int) (Finding, error) {
	failure := regexp.MustCompile(`seed (\d+): ` + regexp.QuoteMeta(m.Kind) + `: .*`)
	run := func(active string, from uint64, seeds int, args ...string) (f Finding, _ testRun) {
		r := b.runTest(ctx, program, m, active, 0, append(args, "-test.cpu", strconv.Itoa(workers), "-model.shrink=false",
			"-model.kind", m.Kind, "-model.from", fmt.Sprint(from), "-model.seeds", strconv.Itoa(seeds),
			"-model.tiered="+strconv.FormatBool(m.Tiered), "-model.mirrored="+strconv.FormatBool(m.Mirrored),
			"-model.schemas="+strconv.FormatBool(m.Schemas))...)
		if found := failure.FindStringSubmatch(r.output); found != nil {
			f.By, f.Details = "the model test: "+m.Kind, found[0]
			f.Seed, _ = strconv.ParseUint(found[1], 10, 64)
		}
		return f, r
	}
	var f Finding
	for i := 0; i < tries && remembered != 0 && f.By == ""; i++ {
		f, _ = run(m.Name, remembered, 1)
	}
	if f.By == "" { // the mistake may make some seeds hang, which the search must get past
		f, _ = run(m.Name, 1, modelSeedsMax, "-model.patience=2m")
	}
	if f.By == "" {
		return Finding{Details: fmt.Sprintf("no failure of the kind %s in %d seeds of the model test", m.Kind, modelSeedsMax)}, nil
	}
	if _, sound := run("", f.Seed, 1); sound.ending != passed {
		return Finding{}, fmt.Errorf("seed %d of the model test does not pass without the mistake:\n%s", f.Seed, sound.output)
	}
	return f, nil
}
