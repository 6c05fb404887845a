package plan

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestASeedIsAPlan(t *testing.T) {
	for seed := range uint64(50) {
		a, b := New(seed, time.Minute, Kinds()), New(seed, time.Minute, Kinds())
		if !reflect.DeepEqual(a, b) || a.String() != b.String() {
			t.Errorf("seed %d: %s\nand %s", seed, a, b)
		}
	}
}

// In every plan, faults lie within the run.
func TestPlansStayWithinTheRun(t *testing.T) {
	const length = time.Minute
	injected, roles := map[Kind]int{}, map[Role]int{}
	overlaps := 0
	for seed := range uint64(200) {
		p := New(seed, length, Kinds())
		if len(p.Faults) < 3 {
			t.Errorf("seed %d: %d faults", seed, len(p.Faults))
		}
		var last Fault
		for _, s := range p.Faults {
			injected[s.Kind]++
			roles[s.Role]++
			if s.Begin < quietPeriod || s.End <= s.Begin || s.End > length || s.Begin < last.Begin {
				t.Errorf("seed %d: %s after %s", seed, s, last)
			}
			if s.Victim < 1 || s.Victim > Nodes {
				t.Errorf("seed %d: %s", seed, s)
			}
			if s.Kind == FromController && s.Role == Controller {
				t.Errorf("seed %d: %s from itself", seed, s)
			}
			if s.Begin < last.End {
				overlaps++
			}
			last = s
		}
	}
	if len(injected) != len(Kinds()) || len(roles) != 3 || overlaps < 100 {
		t.Errorf("kinds %v, roles %v, %d overlaps", injected, roles, overlaps)
	}
}

func TestAPlanOfSomeKinds(t *testing.T) {
	for _, s := range New(1, 5*time.Minute, []Kind{Pause, KillAll}).Faults {
		if s.Kind != Pause && s.Kind != KillAll {
			t.Error(s)
		}
	}
	if p := New(1, time.Minute, nil); len(p.Faults) > 0 {
		t.Error(p)
	}
}

func TestOthersFollowTheVictim(t *testing.T) {
	for victim, want := range map[int][]int{1: {2, 3}, 2: {3, 1}, 3: {1, 2}} {
		if got := Others(victim); !slices.Equal(got, want) {
			t.Errorf("%d: %v, want %v", victim, got, want)
		}
	}
}

// One seed in seven has only an operator's ordinary work, and no step of it overlaps another.
func TestSomePlansAreHarmless(t *testing.T) {
	for seed := range uint64(70) {
		p := New(seed, time.Minute, Kinds())
		if p.Harmless != (seed%7 == 4) {
			t.Errorf("seed %d: harmless is %t", seed, p.Harmless)
		}
		for i, s := range p.Faults {
			if p.Harmless && (s.Kind.harms() || p.NextAfter(i) < s.End-s.Begin) {
				t.Errorf("%s in\n%s", s, p)
			}
		}
	}
	if New(4, time.Minute, []Kind{Pause, Move}).Harmless || !New(1, time.Minute, []Kind{Move}).Harmless {
		t.Error("the given kinds do not decide")
	}
}

// The first ten seeds, which make faults runs, combine dedicated controllers with a store and with mirrors. Only such runs lose
// all their controllers, and each does.
func TestSomePlansHaveDedicatedControllers(t *testing.T) {
	var counts []int
	tiered, mirrored := false, false
	for seed := uint64(1); seed <= 10; seed++ {
		p := New(seed, time.Minute, Kinds())
		away := slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind.HitsControllers() })
		if away != (p.Controllers > 0) {
			t.Errorf("all controllers are away: %t in\n%s", away, p)
		}
		if p.Controllers > 0 {
			counts, tiered, mirrored = append(counts, p.Controllers), tiered || p.Tiered, mirrored || p.Mirrored
		}
	}
	if !slices.Contains(counts, 1) || !slices.Contains(counts, ControllersMax) || !tiered || !mirrored {
		t.Errorf("controllers %v, tiered %t, mirrored %t", counts, tiered, mirrored)
	}
	if p := New(1, time.Minute, []Kind{ControllersCut}); p.Controllers == 0 || len(p.Faults) == 0 {
		t.Errorf("the given kind does not decide:\n%s", p)
	}
}

// The page promises a test for each failure, by the names of these faults.
func TestTheGuaranteesNameEachFaultAndNoOther(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guarantees.md")
	require.NoError(t, err)
	var named []Kind
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, "|"); len(cells) == 7 {
			for _, name := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(cells[5], -1) {
				named = append(named, Kind(name[1]))
			}
		}
	}
	slices.Sort(named)
	if want := slices.Sorted(slices.Values(Kinds())); !slices.Equal(named, want) {
		t.Errorf("the page names %v, and the faults are %v", named, want)
	}
}
