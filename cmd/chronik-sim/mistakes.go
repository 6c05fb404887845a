package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/testkit/sim"
	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

// planted is a build of this command with all planted mistakes, and the name of the one to activate.
type planted struct{ program, mistake string }

// withMistakes implements -plant and -plants.
func withMistakes(ctx context.Context, o options, out, log io.Writer) (found bool, err error) {
	dir, err := os.MkdirTemp("", "chronik-mistakes-")
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	build, err := mistakes.NewBuild(ctx, dir)
	if err != nil {
		return false, err
	}
	if m, _ := mistakes.ByName(o.plant); m.Test != "" {
		return testOne(ctx, build, m, out)
	}
	program, err := build.Command(ctx, "cmd/chronik-sim")
	switch {
	case err != nil:
		return false, err
	case o.replays:
		return replayPlanted(ctx, planted{program, o.plant}, o, out, log)
	case o.plants:
		return findAll(ctx, build, program, o, out, log)
	}
	return findOne(ctx, program, o, out, log)
}

// replayPlanted prints the trace of a seed with a mistake active.
func replayPlanted(ctx context.Context, p planted, o options, out, log io.Writer) (passed bool, err error) {
	cmd := exec.CommandContext(ctx, p.program, "-replay", fmt.Sprint(o.replay), fmt.Sprintf("-calm=%t", o.calm), fmt.Sprintf("-groups=%t",
		o.groups))
	cmd.Env, cmd.Stdout, cmd.Stderr = mistakes.Environment(p.mistake), out, log
	err = cmd.Run()
	if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == exitFailed {
		return false, nil
	}
	return err == nil, err
}

// search looks for one planted mistake. It runs seeds in order until one fails with the mistake and passes without.
type search struct {
	seeds     *sequence
	found     *sim.Result // the lowest seed that found it
	unplanted []sim.Result
}

// newSearch selects the seeds that can find a mistake: those with transactions, with a group or with neither, and
// with an object store if it needs one.
func newSearch(ctx context.Context, o options) search {
	m, _ := mistakes.ByName(o.plant)
	o.groups = o.groups || m.Groups
	h := search{seeds: newSequence(ctx, o)}
	h.seeds.only = func(seed uint64) bool {
		return o.groups || sim.Transactional(seed) == m.Transactional && (sim.Tiered(seed) || !m.Tiered && !o.tiered)
	}
	return h
}

// run runs seeds until the mistake is found or the seeds are used up.
func (h *search) run(p *pool, line *progress) error {
	return p.run(h.next, func(o outcome) {
		h.add(o)
		line.set(fmt.Sprintf("%s: %s seeds", h.seeds.o.plant, grouped(h.seeds.next-h.seeds.o.from)))
	})
}

func (h *search) next() (job, bool) {
	if h.found != nil {
		return job{}, false // lower seeds that are still running may find it too
	}
	return h.seeds.take()
}

func (h *search) add(o outcome) {
	r := o.Result
	switch {
	case o.Unplanted != nil:
		r.Violation = o.Unplanted
		h.unplanted = append(h.unplanted, r)
	case r.Violation != nil && (h.found == nil || r.Seed < h.found.Seed):
		h.found = &r
	}
}

// findOne implements -plant.
func findOne(ctx context.Context, program string, o options, out, log io.Writer) (found bool, err error) {
	h := newSearch(ctx, o)
	line := newProgress(log)
	err = h.run(&pool{workers: o.workers, log: log, planted: planted{program, o.plant}}, line)
	line.end()
	if err != nil {
		return false, err
	}
	var b strings.Builder
	printUnplanted(&b, h.unplanted, o)
	if h.found == nil {
		fmt.Fprintf(&b, "%s: not found in %s seeds from %d\n", o.plant, grouped(h.seeds.next-o.from), o.from)
	} else {
		r := h.found
		fmt.Fprintf(&b, "%s: found after %s seeds, by seed %d\n  %v\n  %s\n  %s\n",
			o.plant, grouped(r.Seed-o.from+1), r.Seed, r.Violation, r.Plan, replayCommand(r, o))
	}
	_, err = io.WriteString(out, b.String())
	return h.found != nil && len(h.unplanted) == 0, err
}

// testOne runs the test that finds a mistake of a package that the simulator does not run.
func testOne(ctx context.Context, build *mistakes.Build, m mistakes.Mistake, out io.Writer) (found bool, err error) {
	output, err := build.Find(ctx, m)
	if err != nil {
		return false, err
	}
	text := fmt.Sprintf("%s: not found by %s of %s\n", m.Name, m.Test, m.Package)
	if output != "" {
		text = fmt.Sprintf("%s: found by %s of %s\n%s", m.Name, m.Test, m.Package, output)
	}
	_, err = io.WriteString(out, text)
	return output != "", err
}

// searchAll is the state of the search for all planted mistakes.
type searchAll struct {
	build   *mistakes.Build
	program string
	o       options
	log     io.Writer
	line    *progress

	seeds     uint64
	unplanted []sim.Result
}

// findAll implements -plants. It searches for each mistake in turn, and prints a row for each.
func findAll(ctx context.Context, build *mistakes.Build, program string, o options, out, log io.Writer) (found bool, err error) {
	began := time.Now()
	if _, err := fmt.Fprintf(out, "%-*s  %-24s  %8s  %8s\n", plantWidth(), "planted mistake", "found by", "seed", "seeds"); err != nil {
		return false, err
	}
	all := searchAll{build: build, program: program, o: o, log: log, line: newProgress(log)}
	table := slices.DeleteFunc(mistakes.Table(), func(m mistakes.Mistake) bool { return o.tiered && !m.Tiered })
	hits, misses := 0, 0
	for _, m := range table {
		look := all.simulate
		if m.Test != "" {
			look = all.test
		}
		row, hit, err := look(ctx, m)
		if ctx.Err() != nil { // a search that was cut short shows nothing
			break
		}
		if err != nil {
			return false, err
		}
		if _, err := io.WriteString(out, row); err != nil {
			return false, err
		}
		if hit {
			hits++
		} else {
			misses++
		}
	}
	var b strings.Builder
	printUnplanted(&b, all.unplanted, o)
	fmt.Fprintf(&b, "\n%d planted mistakes, %d found, %d not found, %d not searched for, %s seeds in %s\n",
		len(table), hits, misses, len(table)-hits-misses, grouped(all.seeds), time.Since(began).Round(time.Second))
	_, err = io.WriteString(out, b.String())
	return misses == 0 && len(all.unplanted) == 0 && ctx.Err() == nil, err
}

// simulate runs seeds until one finds the mistake.
func (a *searchAll) simulate(ctx context.Context, m mistakes.Mistake) (row string, found bool, err error) {
	of := a.o
	of.plant = m.Name
	h := newSearch(ctx, of)
	err = h.run(&pool{workers: a.o.workers, log: a.log, planted: planted{a.program, m.Name}}, a.line)
	a.line.end()
	a.seeds += h.seeds.next - a.o.from
	a.unplanted = append(a.unplanted, h.unplanted...)
	return h.row(m.Name, a.o.from), h.found != nil, err
}

// test runs the test that must find the mistake.
func (a *searchAll) test(ctx context.Context, m mistakes.Mistake) (row string, found bool, err error) {
	output, err := a.build.Find(ctx, m)
	by := m.Test
	switch seed, _, _ := strings.Cut(output, ":"); {
	case output == "":
		by = "NOT FOUND by " + m.Test
	case m.Kind != "":
		by = fmt.Sprintf("the model test: %s, %s", m.Kind, seed)
	}
	return fmt.Sprintf("%-*s  %s\n", plantWidth(), m.Name, by), output != "", err
}

func (h *search) row(mistake string, from uint64) string {
	by, seed, needed := "NOT FOUND", "", h.seeds.next-from
	if h.found != nil {
		by, seed, needed = h.found.Violation.Checker, fmt.Sprint(h.found.Seed), h.found.Seed-from+1
	}
	return fmt.Sprintf("%-*s  %-24s  %8s  %8s\n", plantWidth(), mistake, by, seed, grouped(needed))
}

// printUnplanted lists the seeds that fail even without a planted mistake.
func printUnplanted(b *strings.Builder, unplanted []sim.Result, o options) {
	o.plant = ""
	for _, r := range unplanted {
		fmt.Fprintf(b, "\nseed %d breaks %v, with no mistake planted\n  %s\n  %s\n", r.Seed, r.Violation, r.Plan, replayCommand(&r, o))
	}
}
