package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/sim"
	"github.com/chronik/chronik/internal/sim/mistakes"
)

// planted is a build of this command with mistakes in it, and the one that it makes.
type planted struct{ program, mistake string }

// withMistakes does what -plant and -plants ask for.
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
		return huntAll(ctx, build, program, o, out, log)
	}
	return huntOne(ctx, program, o, out, log)
}

// replayPlanted has a build with a mistake tell the story of a seed.
func replayPlanted(ctx context.Context, p planted, o options, out, log io.Writer) (kept bool, err error) {
	cmd := exec.CommandContext(ctx, p.program, "-replay", fmt.Sprint(o.replay), fmt.Sprintf("-calm=%t", o.calm), fmt.Sprintf("-groups=%t", o.groups))
	cmd.Env, cmd.Stdout, cmd.Stderr = mistakes.Environment(p.mistake), out, log
	err = cmd.Run()
	if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == exitBroken {
		return false, nil
	}
	return err == nil, err
}

// hunt is the search for one planted mistake: seeds in order, until one breaks with
// the mistake that does not break without.
type hunt struct {
	seeds   *sequence
	found   *sim.Result // of the lowest seed that found it
	genuine []sim.Result
}

// newHunt looks among the runs with transactions or with a group for a mistake in those, and among
// the others for any other.
func newHunt(ctx context.Context, o options) hunt {
	m, _ := mistakes.ByName(o.plant)
	o.groups = o.groups || m.Groups
	h := hunt{seeds: newSequence(ctx, o)}
	h.seeds.only = func(seed uint64) bool { return o.groups || sim.Transactional(seed) == m.Transactional }
	return h
}

// search runs the seeds.
func (h *hunt) search(p *pool, line *progress) error {
	return p.run(h.next, func(_ job, o outcome) {
		h.add(o)
		line.set(fmt.Sprintf("%s: %s seeds", h.seeds.o.plant, grouped(h.seeds.next-h.seeds.o.from)))
	})
}

func (h *hunt) next() (job, bool) {
	if h.found != nil {
		return job{}, false // lower seeds are under way: they count if they find it
	}
	return h.seeds.take()
}

func (h *hunt) add(o outcome) {
	r := o.Result
	switch {
	case o.Unplanted != nil:
		r.Violation = o.Unplanted
		h.genuine = append(h.genuine, r)
	case r.Violation != nil && (h.found == nil || r.Seed < h.found.Seed):
		h.found = &r
	}
}

// huntOne looks for one planted mistake.
func huntOne(ctx context.Context, program string, o options, out, log io.Writer) (found bool, err error) {
	h := newHunt(ctx, o)
	line := newProgress(log)
	err = h.search(&pool{workers: o.workers, log: log, planted: planted{program, o.plant}}, line)
	line.end()
	if err != nil {
		return false, err
	}
	var b strings.Builder
	tellGenuine(&b, h.genuine, o)
	if h.found == nil {
		fmt.Fprintf(&b, "%s: not found in %s seeds from %d\n", o.plant, grouped(h.seeds.next-o.from), o.from)
	} else {
		r := h.found
		fmt.Fprintf(&b, "%s: found after %s seeds, by seed %d\n  %v\n  %s\n  %s\n",
			o.plant, grouped(r.Seed-o.from+1), r.Seed, r.Violation, r.Plan, replayCommand(r, o))
	}
	_, err = io.WriteString(out, b.String())
	return h.found != nil && len(h.genuine) == 0, err
}

// testOne runs the test that finds a mistake of a package that the simulator does not run.
func testOne(ctx context.Context, build *mistakes.Build, m mistakes.Mistake, out io.Writer) (found bool, err error) {
	said, err := build.Find(ctx, m)
	if err != nil {
		return false, err
	}
	text := fmt.Sprintf("%s: not found by %s of %s\n", m.Name, m.Test, m.Package)
	if said != "" {
		text = fmt.Sprintf("%s: found by %s of %s\n%s", m.Name, m.Test, m.Package, said)
	}
	_, err = io.WriteString(out, text)
	return said != "", err
}

// hunts is the search for all planted mistakes, one after another.
type hunts struct {
	build   *mistakes.Build
	program string
	o       options
	log     io.Writer
	line    *progress

	missing int
	seeds   uint64
	genuine []sim.Result
}

// huntAll looks for every planted mistake in turn, and prints a row each.
func huntAll(ctx context.Context, build *mistakes.Build, program string, o options, out, log io.Writer) (found bool, err error) {
	began := time.Now()
	if _, err := fmt.Fprintf(out, "%-*s  %-24s  %8s  %8s\n", plantWidth(), "planted mistake", "found by", "seed", "seeds"); err != nil {
		return false, err
	}
	all := hunts{build: build, program: program, o: o, log: log, line: newProgress(log)}
	for _, m := range mistakes.Table() {
		look := all.simulate
		if m.Test != "" {
			look = all.test
		}
		row, err := look(ctx, m)
		if err != nil {
			return false, err
		}
		if _, err := io.WriteString(out, row); err != nil {
			return false, err
		}
		if ctx.Err() != nil {
			break
		}
	}
	var b strings.Builder
	tellGenuine(&b, all.genuine, o)
	fmt.Fprintf(&b, "\n%d planted mistakes, %d not found, %s seeds in %s\n",
		len(mistakes.Table()), all.missing, grouped(all.seeds), time.Since(began).Round(time.Second))
	_, err = io.WriteString(out, b.String())
	return all.missing == 0 && len(all.genuine) == 0 && ctx.Err() == nil, err
}

// simulate runs seeds until one finds the mistake.
func (a *hunts) simulate(ctx context.Context, m mistakes.Mistake) (row string, err error) {
	of := a.o
	of.plant = m.Name
	h := newHunt(ctx, of)
	err = h.search(&pool{workers: a.o.workers, log: a.log, planted: planted{a.program, m.Name}}, a.line)
	a.line.end()
	a.seeds += h.seeds.next - a.o.from
	a.genuine = append(a.genuine, h.genuine...)
	if h.found == nil {
		a.missing++
	}
	return h.row(m.Name, a.o.from), err
}

// test runs the test that is to find the mistake.
func (a *hunts) test(ctx context.Context, m mistakes.Mistake) (row string, err error) {
	said, err := a.build.Find(ctx, m)
	by := m.Test
	if said == "" {
		a.missing++
		by = "NOT FOUND by " + m.Test
	}
	return fmt.Sprintf("%-*s  %s\n", plantWidth(), m.Name, by), err
}

func (h *hunt) row(mistake string, from uint64) string {
	by, seed, needed := "NOT FOUND", "", h.seeds.next-from
	if h.found != nil {
		by, seed, needed = h.found.Violation.Checker, fmt.Sprint(h.found.Seed), h.found.Seed-from+1
	}
	return fmt.Sprintf("%-*s  %-24s  %8s  %8s\n", plantWidth(), mistake, by, seed, grouped(needed))
}

// tellGenuine tells of the seeds that break without a planted mistake.
func tellGenuine(b *strings.Builder, genuine []sim.Result, o options) {
	o.plant = ""
	for _, r := range genuine {
		fmt.Fprintf(b, "\nseed %d breaks %v, with no mistake planted\n  %s\n  %s\n", r.Seed, r.Violation, r.Plan, replayCommand(&r, o))
	}
}
