package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/testkit/sim"
	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

// commandDir is this command's directory in the module.
const commandDir = "cmd/chronik-sim"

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
	if o.replays {
		program, err := build.Command(ctx, commandDir)
		if err != nil {
			return false, err
		}
		return replayPlanted(ctx, planted{program, o.sought[0].Name}, o, out, log)
	}
	seeds, err := build.Seeds()
	if err != nil {
		return false, err
	}
	each := o
	each.workers = max(1, o.workers/len(o.sought))
	return findAll(ctx, o, out, func(m mistakes.Mistake) (mistakes.Finding, error) {
		f, err := find(ctx, build, m, seeds.Of(m.Name), each, log)
		if err == nil && o.remember && f.Seed != 0 {
			err = seeds.Store(m.Name, f.Seed)
		}
		return f, err
	})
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

// findAll searches for o.workers mistakes at a time, and prints a row for each. A miss or an error ends no other search.
func findAll(ctx context.Context, o options, out io.Writer, find func(mistakes.Mistake) (mistakes.Finding, error)) (found bool, err error) {
	var (
		began, width = time.Now(), plantWidth()
		searches     errgroup.Group
		mu           sync.Mutex // guards out, hits and missed
		hits         int
		missed       []string
	)
	if _, err := fmt.Fprintf(out, "%-*s  %7s  %6s  %s\n", width, "planted mistake", "seconds", "seed", "found by"); err != nil {
		return false, err
	}
	searches.SetLimit(o.workers)
	for _, m := range o.sought {
		if ctx.Err() != nil {
			break
		}
		searches.Go(func() error {
			f, failure := find(m)
			if ctx.Err() != nil { // a search that was cut short shows nothing
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			if failure != nil {
				f = mistakes.Finding{Details: failure.Error(), Took: f.Took}
			}
			if f.By == "" {
				missed = append(missed, m.Name)
			} else {
				hits++
			}
			_, err := io.WriteString(out, describeFinding(m.Name, f, width, len(o.sought) == 1))
			return err
		})
	}
	if err := searches.Wait(); err != nil {
		return false, err
	}
	text := fmt.Sprintf("\n%d planted mistakes, %d found, %d not found, %d not searched for, in %s\n",
		len(o.sought), hits, len(missed), len(o.sought)-hits-len(missed), time.Since(began).Round(time.Second))
	if len(missed) > 0 {
		text += fmt.Sprintf("go run ./%s -plant %s\n", commandDir, strings.Join(missed, ","))
	}
	_, err = io.WriteString(out, text)
	return hits == len(o.sought), err
}

// describeFinding returns a mistake's row. The details follow after a miss, or if they are asked for.
func describeFinding(name string, f mistakes.Finding, width int, detailed bool) string {
	seed := ""
	if f.Seed != 0 {
		seed = fmt.Sprint(f.Seed)
	}
	row := fmt.Sprintf("%-*s  %7.1f  %6s  %s\n", width, name, f.Took.Seconds(), seed, cmp.Or(f.By, "NOT FOUND"))
	if f.By == "" || detailed {
		row += "  " + strings.ReplaceAll(strings.TrimSpace(f.Details), "\n", "\n  ") + "\n"
	}
	return row
}

// find searches for one mistake, with its test or with the simulator. A search through seeds begins with the hint.
func find(ctx context.Context, build *mistakes.Build, m mistakes.Mistake, hint mistakes.Hint, o options, log io.Writer) (mistakes.Finding, error) {
	if m.Test != "" {
		return build.Find(ctx, m, hint, o.workers)
	}
	program, err := build.Command(ctx, commandDir)
	if err != nil {
		return mistakes.Finding{}, err
	}
	began := time.Now()
	o.plant, o.groups = m.Name, o.groups || m.Groups
	h := search{seeds: newSequence(ctx, o)}
	h.seeds.only = func(seed uint64) bool {
		return o.groups || sim.Transactional(seed) == m.Transactional && (sim.Tiered(seed) || !m.Tiered && !o.tiered)
	}
	p := &pool{workers: o.workers, log: log, planted: planted{program, m.Name}}
	if hint.Seed != 0 {
		one := options{from: hint.Seed, seeds: 1, calm: o.calm, groups: o.groups}
		err = p.run(newSequence(ctx, one).take, h.add)
	}
	if err == nil {
		err = p.run(h.next, h.add)
	}
	f := mistakes.Finding{Took: time.Since(began), Details: fmt.Sprintf("not in %s seeds from %d", grouped(o.seeds), o.from)}
	if r := h.found; r != nil {
		f.By, f.Seed, f.Details = r.Violation.Checker, r.Seed, fmt.Sprintf("%v\n%s\n%s", r.Violation, r.Plan, replayCommand(r, o))
	}
	o.plant = ""
	for _, r := range h.unplanted {
		err = errors.Join(err, fmt.Errorf("seed %d breaks %w, with no mistake planted\n%s\n%s", r.Seed, r.Violation, r.Plan, replayCommand(&r, o)))
	}
	return f, err
}

// search looks for one planted mistake. It runs seeds in order until one fails with the mistake and passes without.
type search struct {
	seeds     *sequence
	found     *sim.Result // the lowest seed that found it
	unplanted []sim.Result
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
	case o.TimedOut: // a busy machine may be the cause, so the seed shows nothing
	case o.Unplanted != nil:
		r.Violation = o.Unplanted
		h.unplanted = append(h.unplanted, r)
	case r.Violation != nil && (h.found == nil || r.Seed < h.found.Seed):
		h.found = &r
	}
}
