package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/sim"
	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

// The test binary also serves as the command's worker process.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == workerArgument {
		work(dyingReader{os.Stdin}, os.Stdout)
		return
	}
	flag.Parse()
	os.Exit(m.Run())
}

// dies marks the job on which a test's worker exits.
const dies = `"Seed":987654321,`

type dyingReader struct{ of io.Reader }

func (r dyingReader) Read(b []byte) (int, error) {
	n, err := r.of.Read(b)
	if bytes.Contains(b[:n], []byte(dies)) {
		os.Exit(7)
	}
	return n, err
}

// simulate runs the command within the test, its workers as processes.
func simulate(args ...string) (code int, out, log string) {
	var o, l bytes.Buffer
	code = run(context.Background(), args, &o, &l)
	return code, o.String(), l.String()
}

func TestSeedsAreSharedAmongWorkersAndSummedUp(t *testing.T) {
	var want sim.Stats
	var traces uint64
	for seed := uint64(5); seed < 11; seed++ {
		r := sim.Run(sim.Options{Seed: seed})
		want.Add(r.Stats)
		traces += r.Hash ^ r.Seed*0x9e3779b97f4a7c15
	}
	for _, workers := range []string{"1", "3"} {
		code, out, log := simulate("-seeds", "6", "-from", "5", "-workers", workers)
		if code != exitOK || log != "" {
			t.Fatalf("exit code %d\n%s%s", code, out, log)
		}
		for _, text := range []string{
			fmt.Sprintf("events %d", want.Events), fmt.Sprintf("batches acknowledged %d", want.Acked),
			fmt.Sprintf("all traces %x", traces), "6 seeds from 5 in", ": 0 broken",
		} {
			if !strings.Contains(plain(out), text) {
				t.Errorf("%s workers: no %q in\n%s", workers, text, out)
			}
		}
	}
}

// plain collapses white space and removes commas.
func plain(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(text, ",", "")), " ")
}

// A replay has the same trace as a direct run.
func TestReplayPrintsTheSameRun(t *testing.T) {
	r := sim.Run(sim.Options{Seed: 7})
	code, out, _ := simulate("-replay", "7")
	for _, text := range []string{"│ node 0", "No invariant was violated.", fmt.Sprintf("trace %016x", r.Hash)} {
		if code != exitOK || !strings.Contains(out, text) {
			t.Errorf("exit code %d, no %q in %q", code, text, out[max(0, len(out)-500):])
		}
	}
}

func TestARunWithAGroupIsTheSameInAWorkerAndInItsReplay(t *testing.T) {
	r := sim.Run(sim.Options{Seed: 1, Groups: true})
	if _, out, _ := simulate("-groups", "-seeds", "1"); !strings.Contains(plain(out), fmt.Sprintf("events %d ", r.Stats.Events)) {
		t.Errorf("want %d events:\n%s", r.Stats.Events, out)
	}
	_, args, _ := strings.Cut(replayCommand(&r, options{}), "chronik-sim")
	if _, out, _ := simulate(strings.Fields(args)...); !strings.Contains(out, fmt.Sprintf("trace %016x", r.Hash)) {
		t.Errorf("%s tells of another run", args)
	}
}

func TestMinutesEnd(t *testing.T) {
	code, out, _ := simulate("-minutes", "0.0001", "-calm")
	if code != exitOK || !strings.Contains(out, ": 0 broken") {
		t.Errorf("exit code %d\n%s", code, out)
	}
}

func TestBadArgumentsAreRefused(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"-seeds 0", "at least 1"},
		{"-workers 0", "at least 1"},
		{"-minutes -1", "more than 0"},
		{"17", `"17" is no option`},
		{"-nonsense", "-nonsense"},
		{"-plants -replay 3", "not with -plant or -replay"},
		{"-replay 3 -from 2", "one seed"},
		{"-plant none-such", "-plant list"},
		{"-plant vote-not-synced,none-such", `"none-such"`},
		{"-plant vote-not-synced,gap-appended -replay 3", "one name"},
		{"-remember", "only with -plant"},
	} {
		code, out, log := simulate(strings.Fields(c.args)...)
		if code != exitUsage || out != "" || !strings.Contains(log, c.want) || strings.Count(log, "\n") != 1 {
			t.Errorf("%s: exit code %d, %q, want one line with %q", c.args, code, log, c.want)
		}
	}
}

func TestHelpAndListAreAnswered(t *testing.T) {
	if code, _, log := simulate("-h"); code != exitOK || !strings.Contains(log, "-replay 17") || !strings.Contains(log, "-workers W") {
		t.Errorf("exit code %d, %s", code, log)
	}
	code, out, _ := simulate("-plant", "list")
	if code != exitOK || strings.Count(out, "\n") != len(mistakes.Table()) || !strings.Contains(out, "vote-not-synced ") {
		t.Errorf("exit code %d, %s", code, out)
	}
}

// The report has a row for each counter.
func TestTheTableLacksNothing(t *testing.T) {
	var s sim.Stats
	v := reflect.ValueOf(&s).Elem()
	for i := range v.NumField() {
		v.Field(i).SetInt(int64(i + 1))
	}
	shown := map[int]bool{}
	for _, r := range statRows(s) {
		shown[r.count] = true
	}
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; name != "Virtual" && !shown[i+1] {
			t.Errorf("%s is not in the table", name)
		}
	}
}

func TestNumbersAreGrouped(t *testing.T) {
	for n, want := range map[uint64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := grouped(n); got != want {
			t.Errorf("%d is written %s, want %s", n, got, want)
		}
	}
}

// A worker that dies is replaced, and its seed is reported as failed.
func TestAWorkerThatDiesIsABrokenSeed(t *testing.T) {
	p := pool{workers: 1, log: &bytes.Buffer{}}
	s := newSequence(context.Background(), options{from: 1, seeds: 3})
	var got totals
	err := p.run(func() (job, bool) {
		j, ok := s.take()
		if j.Seed == 2 {
			j.Seed = 987654321
		}
		return j, ok
	}, got.add)
	if err != nil || got.seeds != 3 || len(got.broken) != 1 || got.broken[0].Seed != 987654321 ||
		got.broken[0].Violation.Checker != "ProcessDied" {
		t.Errorf("%v, %d seeds, broken: %+v", err, got.seeds, got.broken)
	}
}

// Seeds finish in any order, and one that also fails without the mistake has not found it.
func TestASearchFindsTheLowestSeedThatOnlyTheMistakeBreaks(t *testing.T) {
	h := search{seeds: newSequence(context.Background(), options{from: 1, seeds: 9})}
	broken := &sim.Violation{Checker: "NoAckedLoss"}
	h.add(outcome{Result: sim.Result{Seed: 2}})
	h.add(outcome{Result: sim.Result{Seed: 1, Violation: broken}, Unplanted: broken})
	if j, ok := h.next(); !ok || h.found != nil || j.Seed != 1 {
		t.Fatalf("found %+v", h.found)
	}
	for _, seed := range []uint64{6, 4, 5} {
		h.add(outcome{Result: sim.Result{Seed: seed, Violation: broken}})
	}
	if _, ok := h.next(); ok || h.found.Seed != 4 || len(h.unplanted) != 1 || h.unplanted[0].Seed != 1 {
		t.Errorf("found %+v, broken without the mistake: %+v", h.found, h.unplanted)
	}
}

func TestASeedThatTimesOutShowsNothing(t *testing.T) {
	var h search
	died := &sim.Violation{Checker: "ProcessDied"}
	h.add(outcome{Result: sim.Result{Seed: 1, Violation: died}, TimedOut: true})
	h.add(outcome{Result: sim.Result{Seed: 2, Violation: died}, TimedOut: true, Unplanted: died})
	if h.found != nil || len(h.unplanted) > 0 {
		t.Errorf("found %+v, broken without the mistake: %+v", h.found, h.unplanted)
	}
}

func TestTheSearchGoesOnAfterAMissAndAfterAnError(t *testing.T) {
	var out bytes.Buffer
	o := options{workers: 1, sought: []mistakes.Mistake{{Name: "missed"}, {Name: "broken"}, {Name: "easy"}}}
	found, err := findAll(t.Context(), o, &out, func(m mistakes.Mistake) (mistakes.Finding, error) {
		f := mistakes.Finding{By: "NoAckedLoss", Seed: 4, Took: 1500 * time.Millisecond}
		switch m.Name {
		case "missed":
			return mistakes.Finding{Details: "not in 9 seeds"}, nil
		case "broken":
			return f, errors.New("seed 3 fails anyway")
		}
		return f, nil
	})
	for _, want := range []string{
		"missed 0.0 NOT FOUND not in 9 seeds", "broken 1.5 NOT FOUND seed 3 fails anyway", "easy 1.5 4 NoAckedLoss",
		"1 found, 2 not found", "-plant missed,broken",
	} {
		if found || err != nil || !strings.Contains(plain(out.String()), plain(want)) {
			t.Errorf("found %t, %v, and no %q in\n%s", found, err, want, &out)
		}
	}
}

func TestAnInterruptedSearchClaimsNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var out bytes.Buffer
	found, err := findAll(ctx, options{workers: 1, sought: mistakes.Table()}, &out, func(mistakes.Mistake) (mistakes.Finding, error) {
		cancel()
		return mistakes.Finding{}, nil
	})
	want := fmt.Sprintf("0 found, 0 not found, %d not searched for", len(mistakes.Table()))
	if found || err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("found %t, %v:\n%s", found, err, &out)
	}
}

// A few seeds find these planted mistakes; make plants finds all. The build with the mistakes is too slow for every run.
func TestPlantedMistakesAreFound(t *testing.T) {
	if !require.Long() {
		t.Skip("needs CHRONIK_LONG=1")
	}
	build, err := mistakes.NewBuild(t.Context(), t.TempDir())
	require.NoError(t, err)
	program, err := build.Command(t.Context(), commandDir)
	require.NoError(t, err)
	names := []string{
		"ack-before-quorum", "follower-acks-unsynced", "read-above-hw", "lease-ignored", "gap-appended", "one-answer-elects",
		"first-in-isr-elected", "throttle-starves-isr", "promise-broken", "shrink-below-floor", "sequence-window-of-one",
	}
	for _, name := range names {
		m, _ := mistakes.ByName(name)
		if f, err := find(t.Context(), build, m, mistakes.Hint{}, options{from: 1, seeds: 1000, workers: 2}, io.Discard); err != nil || f.By == "" {
			t.Errorf("%s: %v\n%s", name, err, f.Details)
		}
	}
	var trace bytes.Buffer
	passed, err := replayPlanted(t.Context(), planted{program, "ack-before-quorum"}, options{replay: 1}, &trace, io.Discard)
	if err != nil || passed || !strings.Contains(trace.String(), "Violated: ") {
		t.Errorf("replayed: %v, kept %t", err, passed)
	}
	out, err := exec.Command(program, "-seeds", "3").CombinedOutput()
	if err != nil {
		t.Errorf("a build with mistakes that makes none: %v\n%s", err, out)
	}
}
