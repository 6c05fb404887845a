package sim

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

// seedsOr returns how many seeds a test runs: usually, or in a long run.
func seedsOr(usual, long uint64) uint64 {
	if require.Long() {
		return long
	}
	return usual
}

// runs returns the options of the first seeds without a group and with one.
func runs(plain, groups uint64) (all []Options) {
	for i := range plain {
		all = append(all, Options{Seed: i + 1})
	}
	for i := range groups {
		all = append(all, Options{Seed: i + 1, Groups: true})
	}
	return all
}

// No invariant is violated, and everything that Stats counts happens. Unless the run is long, the test ends as soon as
// it all has.
func TestSeedsViolateNoInvariant(t *testing.T) {
	all := runs(300, 40)
	slices.SortStableFunc(all, func(a, b Options) int { return cmp.Compare(a.Seed, b.Seed) })
	var total Stats
	var missing []string
	for _, o := range all {
		r := Run(o)
		if r.Violation != nil {
			t.Errorf("seed %d breaks %v\n%s\ngo run ./cmd/chronik-sim -groups=%t -replay %d", o.Seed, r.Violation, r.Plan, o.Groups, o.Seed)
		}
		total.Add(r.Stats)
		missing = nil
		v := reflect.ValueOf(total)
		for i := range v.NumField() {
			if v.Field(i).Int() == 0 {
				missing = append(missing, v.Type().Field(i).Name)
			}
		}
		if len(missing) == 0 && !require.Long() {
			t.Logf("ended after seed %d", o.Seed)
			return
		}
	}
	if len(missing) > 0 {
		t.Errorf("%d runs, and no %v", len(all), missing)
	}
}

// With all controllers away and no other fault, every leader goes on acknowledging.
func TestLeadersGoOnWhileTheControllersAreAway(t *testing.T) {
	for seed := uint64(1); seed <= seedsOr(5, 50); seed++ {
		restore := seedRaftRandomness(seed)
		w := &world{rng: rand.New(rand.NewPCG(seed, 1))}
		pl := newPlan(w.rng, true)
		pl.nodes, pl.voters = max(pl.nodes, 3), 3 // a sole voter would go on as the controller
		pl.pace, pl.faultsEnd = 40*time.Millisecond, 30*time.Second
		c, acked := newCluster(w, pl), 0
		w.after(5*time.Second, func() { c.net.noController = slices.Repeat([]bool{true}, pl.nodes) })
		for second := 6 * time.Second; second < 25*time.Second; second += time.Second {
			w.after(second, func() {
				if c.stats.Acked == acked {
					t.Errorf("seed %d: nothing was acknowledged in the second before %s", seed, second)
				}
				acked = c.stats.Acked
			})
		}
		c.runRecovering(c.run)
		restore()
		if c.checkers.violation != nil || c.stats.Backed == 0 {
			t.Errorf("seed %d: %v, %+v", seed, c.checkers.violation, c.stats)
		}
	}
}

func TestACalmRunLosesAndFencesNobody(t *testing.T) {
	for seed := uint64(1); seed <= seedsOr(5, 20); seed++ {
		r := Run(Options{Seed: seed, Calm: true})
		s := r.Stats
		if r.Violation != nil {
			t.Errorf("seed %d breaks %v", seed, r.Violation)
		}
		if s.Acked == 0 || s.Faults+s.Crashes+s.Fenced+s.LostBatches+s.LostMessages+s.Truncations > 0 {
			t.Errorf("seed %d: %+v", seed, s)
		}
	}
}

// The ownership checker exempts members that the group has removed, so the group must not remove any without a reason.
func TestACalmGroupFencesNoMember(t *testing.T) {
	for _, o := range runs(0, seedsOr(4, 12)) {
		o.Calm = true
		if r := Run(o); r.Violation != nil || r.Stats.FencedMembers > 0 {
			t.Errorf("seed %d: %d members fenced, and breaks %v", o.Seed, r.Stats.FencedMembers, r.Violation)
		}
	}
}

// A seed decides everything, whether or not the trace is printed.
func TestASeedGivesOneTrace(t *testing.T) {
	hashes := map[uint64]bool{}
	all := runs(seedsOr(8, 30), seedsOr(4, 24))
	for _, o := range all {
		first := Run(o)
		o.Trace = new(bytes.Buffer)
		second := Run(o)
		if first.Hash != second.Hash || first.Stats != second.Stats {
			t.Errorf("seed %d: trace %x, then %x\n%+v\n%+v", o.Seed, first.Hash, second.Hash, first.Stats, second.Stats)
		}
		hashes[first.Hash] = true
	}
	if len(hashes) != len(all) {
		t.Errorf("%d traces of %d seeds", len(hashes), len(all))
	}
}

func TestTheHashCoversNodeTextAndNumbers(t *testing.T) {
	note := func(node int, what string, numbers ...int64) uint64 {
		w := &world{trace: trace{hash: hashBasis}}
		w.now = time.Second
		w.note(node, what, numbers...)
		return w.trace.hash
	}
	hashes := map[uint64]bool{
		note(0, "a %d", 1): true, note(1, "a %d", 1): true, note(0, "b %d", 1): true, note(0, "a %d", 2): true, note(-1, "a %d", 1): true,
	}
	if len(hashes) != 5 {
		t.Errorf("%d hashes of 5 steps", len(hashes))
	}
}

func TestThePrintedTraceHasAColumnPerNode(t *testing.T) {
	var history bytes.Buffer
	w := &world{trace: trace{out: &history}}
	w.trace.begin(3)
	w.now = 1500 * time.Millisecond
	w.note(2, "leads epoch %d", 7)
	w.note(-1, "all faults end")
	lines := strings.Split(history.String(), "\n")
	if len(lines) != 4 || !strings.HasPrefix(lines[0], "  seconds │ node 0") || lines[2] != "    1.500 ═ all faults end" {
		t.Fatalf("%q", lines)
	}
	column := func(line, text string) int {
		before, _, found := strings.Cut(line, text)
		if !found {
			t.Fatalf("no %q in %q", text, line)
		}
		return len([]rune(before))
	}
	if heading, step := column(lines[0], "node 2"), column(lines[1], "leads epoch 7"); heading != step {
		t.Errorf("node 2 stands in column %d, its step in %d", heading, step)
	}
}

func TestAddAddsEverything(t *testing.T) {
	var one, sum Stats
	v := reflect.ValueOf(&one).Elem()
	for i := range v.NumField() {
		v.Field(i).SetInt(int64(i + 1))
	}
	sum.Add(one)
	sum.Add(one)
	for i := range v.NumField() {
		if got := reflect.ValueOf(sum).Field(i).Int(); got != 2*int64(i+1) {
			t.Errorf("%s is %d, want %d", v.Type().Field(i).Name, got, 2*(i+1))
		}
	}
}

func TestTwoRunsAtATimeAreRefused(t *testing.T) {
	restore := seedRaftRandomness(1)
	defer restore()
	defer func() {
		if recover() == nil {
			t.Error("a run began within another")
		}
	}()
	Run(Options{Seed: 1})
}
