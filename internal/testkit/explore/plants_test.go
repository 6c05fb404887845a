package explore

import (
	"flag"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

var plants = flag.Bool("plants", false, "plant mistakes and search for them: takes minutes")

// planted returns the bounds within which each planted mistake violates an invariant. It leaves out:
//   - what is not modelled: the controller's leases, reads above the high watermark, sequence numbers, metadata snapshots and Raft;
//   - newer-epoch-appended and gap-appended, since a leader reads its log as it sends, and a stream loses only its end;
//   - epoch-start-not-recorded, since an epoch's first record reveals its start, as on disk (not found in 120,000 states
//     of four variants);
//   - stale-incarnation-joins, which needs an ISR of one, a record that only the leader has, and the loss of that leader
//     (not found in 400,000 states);
//   - lost-dropped-at-once, one-answer-elects, min-insync-in-election, emptied-disk-answers and unclean-reboot-answers
//     (not found in complete searches of small bounds, or in 400,000 states).
func planted() map[string]Bounds {
	one := Bounds{Records: 1, Crashes: 1, Losses: 1, Elections: 1, Changes: 1, Delays: 1, InFlight: 1, MinInsync: 1}
	with := func(change func(*Bounds)) Bounds {
		b := one
		change(&b)
		return b
	}
	// Nothing crashes, and the rest has more room.
	alive := func(elections, changes, delays int) Bounds {
		return Bounds{Records: 1, Elections: elections, Changes: changes, Delays: delays, InFlight: 1, MinInsync: 1}
	}
	// A leader asks for backing, and is fenced.
	backed := Bounds{Rounds: 2, Elections: 1, Delays: 1, InFlight: 1, MinInsync: 1}
	// Processes are killed, and nothing is lost.
	killed := Bounds{Records: 1, Crashes: 2, Elections: 1, Delays: 2, InFlight: 1, MinInsync: 1}
	return map[string]Bounds{
		"ack-before-quorum":      one,
		"hw-new-isr-only":        one,
		"hw-old-isr-only":        alive(2, 3, 2),
		"leader-counts-unsynced": one,
		"follower-acks-unsynced": one,
		"count-before-normal":    with(func(b *Bounds) { b.Crashes, b.Relaxed, b.Cold = 2, true, true }),
		// A leader that has just been made one.
		"leader-normal-not-saved": {Records: 1, Crashes: 1, Elections: 1, Delays: 2, InFlight: 1, MinInsync: 1, Cold: true},
		"pending-forgotten":       alive(2, 3, 2),

		"expand-below-floor":  alive(2, 3, 2),
		"shrink-below-floor":  one,
		"readmit-below-floor": with(func(b *Bounds) { b.Delays = 2 }),

		"normal-not-persisted":  killed,
		"normal-at-truncation":  killed,
		"promise-broken":        one,
		"stale-stream-accepted": with(func(b *Bounds) { b.Delays, b.InFlight = 2, 2 }),
		// The follower cuts, finds its leader again, and does not get back what it had.
		"truncate-to-hw": {Records: 1, Elections: 1, Breaks: 1, Delays: 3, InFlight: 1, MinInsync: 1},

		"backed-by-a-minority": backed,
		"promise-not-kept":     backed,

		"answer-before-applied":      alive(2, 0, 2),
		"last-record-epoch-compared": {Records: 2, Elections: 3, Delays: 2, InFlight: 1, MinInsync: 1},
		"partition-epoch-ignored":    with(func(b *Bounds) { b.Elections, b.Changes, b.Delays = 2, 2, 2 }),
		"first-in-isr-elected":       alive(1, 0, 2),
		"old-incarnation-leads":      one,
	}
}

// The search finds each planted mistake within its bounds. This test runs a build of itself with the mistakes in it.
func TestPlantedMistakesAreFound(t *testing.T) {
	if mistake := os.Getenv(mistakes.Variable); mistake != "" {
		find(t, mistake)
		return
	}
	if !*plants {
		t.Skip("go test ./internal/testkit/explore -run Planted -v -args -plants")
	}
	build, err := mistakes.NewBuild(t.Context(), t.TempDir())
	require.NoError(t, err)
	program, err := build.Tests(t.Context(), "internal/testkit/explore")
	require.NoError(t, err)
	for _, m := range mistakes.Table() {
		if _, shows := planted()[m.Name]; !shows {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			cmd := exec.Command(program, "-test.run", "^TestPlantedMistakesAreFound$", "-test.v")
			cmd.Env = mistakes.Environment(m.Name)
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// find searches for the mistake that is active in this process.
func find(t *testing.T, mistake string) {
	t.Helper()
	b := planted()[mistake]
	b.States, b.Bytes = 400_000, 4<<30
	r := Search(t.Context(), b, func(Result) {})
	if r.Violation == nil {
		t.Fatalf("not found in %d states (all: %t)", r.States, r.Complete)
	}
	t.Logf("%d states, %d choices: %v", r.States, r.Depth+1, r.Violation)
}

// Without the mistakes, the same bounds show no violation.
func TestNothingIsFoundWherePlantedMistakesAre(t *testing.T) {
	if !*plants {
		t.Skip("go test ./internal/testkit/explore -run Planted -v -args -plants")
	}
	var done []Bounds
	for mistake, b := range planted() {
		if slices.Contains(done, b) {
			continue
		}
		done = append(done, b)
		b.States, b.Bytes = 60_000, 4<<30
		if r := Search(t.Context(), b, func(Result) {}); r.Violation != nil {
			t.Errorf("%+v, without %s: %v\n%v", b, mistake, r.Violation, r.Trace)
		}
	}
}
