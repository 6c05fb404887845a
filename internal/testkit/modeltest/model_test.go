package modeltest

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

var (
	seeds     = flag.Uint64("model.seeds", defaultSeeds(), "how many seeds TestSeeds runs")
	from      = flag.Uint64("model.from", 1, "the first seed")
	minutes   = flag.Float64("model.minutes", 0, "begin no seed after so many minutes; 0: no limit")
	surveys   = flag.Bool("model.survey", false, "go on after failures, and count them by kind instead of shrinking the first")
	shrinks   = flag.Bool("model.shrink", true, "shrink the first failure")
	only      = flag.String("model.kind", "", "ignore failures of other kinds than these, as kind,kind")
	tiered    = flag.Bool("model.tiered", false, "skip the seeds without an object store")
	mirrored  = flag.Bool("model.mirrored", false, "skip the seeds without a second cluster")
	staged    = flag.Bool("model.staged", false, "skip the seeds that do not move topics one at a time")
	sided     = flag.Bool("model.sides", false, "skip the seeds whose clusters have the same defaults, settings and rights")
	schemas   = flag.Bool("model.schemas", false, "skip the seeds without the schema registry")
	adopted   = flag.Bool("model.adopted", false, "skip the seeds that do not begin with Kafka's directories")
	disks     = flag.Bool("model.disks", false, "skip the seeds without faulty disks")
	harmless  = flag.Bool("model.harmless", false, "skip the seeds with faults")
	dedicated = flag.Bool("model.dedicated", false, "skip the seeds without dedicated controllers")
	patience  = flag.Duration("model.patience", 2*time.Minute, "the real time after which a scenario counts as hanging")
	replay    = flag.String("model.replay", "", "a file with a scenario, or a seed, whose trace TestReplay prints")
)

// defaultSeeds is small except in make nightly. Only 100 seeds or more are expected to exercise every operation.
func defaultSeeds() uint64 {
	if require.Long() {
		return 200
	}
	return 24
}

// replays is how often a scenario is run before it counts as passing: scheduling differs each time.
const replays = 3

// tally sums the results of TestSeeds' workers.
type tally struct {
	sync.Mutex
	clean      int
	failed     map[uint64][]*Failure
	effective  map[string]int
	situations map[Situation]int
}

// Whatever clients, operators and faults do, each replica serves what the model says.
func TestSeeds(t *testing.T) {
	count := *seeds
	if testing.Short() {
		count = min(count, 10)
	}
	began := time.Now()
	found := runSeeds(t, count)
	t.Logf("%d seeds from %d were clean, %d failed; %.0f seeds a minute", found.clean, *from, len(found.failed),
		float64(found.clean+len(found.failed))/time.Since(began).Minutes())
	t.Logf("operations that had an effect: %v", found.effective)
	for _, s := range Situations() {
		t.Logf("%-28s %d", s, found.situations[s])
	}
	failed := slices.Sorted(maps.Keys(found.failed))
	switch {
	case len(failed) > 0 && *surveys:
		byKind := map[Kind][]uint64{}
		for _, seed := range failed {
			for _, f := range found.failed[seed] {
				byKind[f.Kind] = append(byKind[f.Kind], seed)
			}
		}
		for _, kind := range slices.Sorted(maps.Keys(byKind)) {
			t.Errorf("%s: %d seeds, the first is %d", kind, len(byKind[kind]), byKind[kind][0])
		}
	case len(failed) > 0:
		first := found.failed[failed[0]][0]
		t.Errorf("seed %d: %s", failed[0], first)
		if *shrinks {
			t.Logf("shrunk; save it, and run make model REPLAY=file\n%s", shrink(Generate(failed[0]), first.Kind))
		}
	case found.clean >= 100 && !*tiered && !*mirrored && !*schemas && !*adopted && !*disks && !*staged && !*sided && !*harmless && !*dedicated:
		for _, o := range allOperations() {
			awaitEffect(t, found, o.name, *from+count)
		}
		if found.situations[replayRestores] == 0 || found.situations[journalRecycled] == 0 {
			t.Error("the seeds do not exercise the journal")
		}
		if found.situations[readFromStore] == 0 || found.situations[restoreWithTail] == 0 {
			t.Error("the seeds do not exercise the object store")
		}
	}
}

// The search for a rare operation's effect looks at searchedSeedsMax seeds, and runs extraRunsMax of them.
const (
	searchedSeedsMax = 20_000
	extraRunsMax     = 50
)

// awaitEffect fails unless an operation has an effect in some seed. A few hundred seeds may lack a rare one by chance, so it goes on
// with those seeds from first on that have the operation.
func awaitEffect(t *testing.T, found *tally, name string, first uint64) {
	var w worker
	defer w.close()
	runs := 0
	for seed := first; found.effective[name] == 0; seed++ {
		if runs == extraRunsMax || seed == first+searchedSeedsMax {
			t.Errorf("%s has never had an effect, not even in %d more seeds that have it", name, runs)
			return
		}
		s := Generate(seed)
		if !s.has(name) {
			continue
		}
		runs++
		t.Logf("%s has had no effect yet: running seed %d", name, seed)
		for _, f := range found.add(seed, w.run(s)) {
			t.Errorf("seed %d: %s", seed, f)
		}
	}
}

func runSeeds(t *testing.T, count uint64) *tally {
	found := &tally{failed: map[uint64][]*Failure{}, effective: map[string]int{}, situations: map[Situation]int{}}
	began := time.Now()
	var taken atomic.Uint64
	var enough atomic.Bool
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			var w worker
			defer w.close()
			for !enough.Load() && (*minutes == 0 || time.Since(began).Minutes() < *minutes) {
				n := taken.Add(1)
				if n > count {
					return
				}
				seed := *from + n - 1
				if *tiered && !Tiered(seed) || *mirrored && !Mirrored(seed) || *schemas && !HasSchemas(seed) || *adopted && !Adopted(seed) ||
					*disks && !FaultyDisks(seed) || *staged && !Staged(seed) || *sided && !HasSides(seed) || *harmless && !Harmless(seed) ||
					*dedicated && !Generate(seed).dedicated() {
					continue
				}
				for _, f := range found.add(seed, w.run(Generate(seed))) {
					t.Logf("seed %d: %.2000s", seed, f)
					enough.Store(!*surveys)
				}
				if n%1000 == 0 {
					t.Logf("%d seeds after %s", n, time.Since(began).Round(time.Second))
				}
			}
		})
	}
	workers.Wait()
	return found
}

// add counts a result, and returns its failures of the selected kinds.
func (t *tally) add(seed uint64, r Result) []*Failure {
	t.Lock()
	defer t.Unlock()
	for name, n := range r.Effective {
		t.effective[name] += n
	}
	for s, n := range r.Situations {
		t.situations[s] += n
	}
	failures := sought(r)
	if len(failures) == 0 {
		t.clean++
	} else {
		t.failed[seed] = failures
	}
	return failures
}

// sought returns the failures of the kinds that -model.kind names, or all.
func sought(r Result) []*Failure {
	return slices.DeleteFunc(slices.Clone(r.Failures), func(f *Failure) bool {
		return *only != "" && !slices.Contains(strings.Split(*only, ","), string(f.Kind))
	})
}

// shrinkMax bounds the real time for shrinking.
const shrinkMax = 2 * time.Minute

// shrink returns a short scenario with a failure of the same kind, which is in a comment.
func shrink(s Scenario, kind Kind) string {
	var w worker
	defer w.close()
	began, last := time.Now(), "it has not failed again"
	s = Shrink(s, func(s Scenario) bool {
		for i := 0; i < replays && time.Since(began) < shrinkMax; i++ {
			if f := w.run(s).Find(kind); f != nil {
				last, _, _ = strings.Cut(f.String(), "\n")
				return true
			}
		}
		return false
	})
	return fmt.Sprintf("# %s\n%s", last, s)
}

// TestReplay prints the trace of the scenario that -model.replay names. It tries several runs to get a failing one.
func TestReplay(t *testing.T) {
	if *replay == "" {
		t.Skip("needs -model.replay")
	}
	var seed uint64
	var s Scenario
	if _, err := fmt.Sscanf(*replay+"\n", "%d\n", &seed); err == nil {
		s = Generate(seed)
	} else {
		s = load(t, *replay)
	}
	var w worker
	result, trace := w.runTraced(s)
	for i := 1; i < 10*replays && len(sought(result)) == 0; i++ {
		result, trace = w.runTraced(s)
	}
	fmt.Fprintf(t.Output(), "%s\n%s", s, trace)
	for _, f := range sought(result) {
		t.Error(f)
	}
}

func load(t *testing.T, path string) Scenario {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	s, err := Parse(string(text))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return s
}

// The scenarios in testdata are regression tests. Seeds cannot be, since they change with the table of operations. Together they
// bring about every situation, of which seeds meet some only rarely.
func TestScenarios(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.scenario")
	require.NoError(t, err)
	var w worker
	defer w.close()
	happened := map[Situation]int{}
	ran := 0
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".scenario"), func(t *testing.T) {
			result := w.run(load(t, path))
			for _, f := range result.Failures {
				t.Error(f)
			}
			t.Log(result.Situations)
			maps.Copy(happened, result.Situations)
			ran++
		})
	}
	if ran < len(paths) { // -run has chosen some
		return
	}
	for _, s := range Situations() {
		if happened[s] == 0 {
			t.Errorf("no scenario has brought about: %s", s)
		}
	}
}
