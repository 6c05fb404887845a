package plan

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Nodes is how many brokers a cluster has: 1, 2 and 3. ControllersMax is how many dedicated controllers it may have beside them.
const Nodes, ControllersMax = 3, 3

// Role is how a victim is chosen.
type Role string

// The roles.
const (
	Any        Role = "node"       // the node in Victim
	Leader     Role = "leader"     // the leader of the topic's first partition
	Controller Role = "controller" // the active controller
)

// Fault is one scheduled fault.
type Fault struct {
	Kind  Kind
	Begin time.Duration // since the load began
	End   time.Duration

	// Victim is the affected node if Role is Any, or no node has the role. Faults of several nodes take the following ids
	// too.
	Victim int
	Role   Role
	// Seed determines the details: what a power loss discards, which direction is cut, which bits flip, which replicas are
	// assigned.
	Seed uint64
}

// String is a line.
func (s Fault) String() string {
	victim := fmt.Sprintf("  %s, or %d", s.Role, s.Victim)
	switch {
	case !s.Kind.HasVictim():
		victim = ""
	case s.Role == Any:
		victim = fmt.Sprint("  node ", s.Victim)
	}
	return fmt.Sprintf("%5.1f s to %5.1f s  %s%s", s.Begin.Seconds(), s.End.Seconds(), s.Kind, victim)
}

// Plan is the schedule of faults for a seed.
type Plan struct {
	Seed   uint64
	Length time.Duration
	// Tiered is set, for odd seeds, if the cluster is to have an object store.
	Tiered bool
	// Mirrored is set, for two seeds in five, if the cluster is to be the source of one mirror and the target of another.
	Mirrored bool
	// Harmless is set if the plan has only an operator's ordinary work, one step after the other.
	Harmless bool
	// Controllers is the number of dedicated controllers, which are then the only voters: 1 or 3 for four seeds in eleven, or else 0.
	Controllers int
	Faults      []Fault // ordered by Begin
}

// String formats the plan with one line per fault.
func (p Plan) String() string {
	lines := make([]string, 0, len(p.Faults)+1)
	lines = append(lines, fmt.Sprintf("seed %d, %s, %d dedicated controllers", p.Seed, p.Length, p.Controllers))
	for _, s := range p.Faults {
		lines = append(lines, s.String())
	}
	return strings.Join(lines, "\n") + "\n"
}

const (
	// quietPeriod is the time before the first fault, in which the load starts up. No fault begins within it before the end
	// either.
	quietPeriod = 4 * time.Second
	// pauseMin and pauseMax are between the end of a fault and the next, where they do not
	// overlap.
	pauseMin = 1 * time.Second
	pauseMax = 4 * time.Second
)

// New returns the plan for a seed. All given kinds of faults but the store's occur equally often. One seed in seven has
// only the harmless ones, if all of those are given. A run with dedicated controllers begins with a fault of all of them, if one is given.
func New(seed uint64, length time.Duration, kinds []Kind) Plan {
	rng := rand.New(rand.NewPCG(seed, 0))
	p := Plan{Seed: seed, Length: length, Tiered: seed%2 == 1, Mirrored: seed%5 == 4 || seed%5 == 0}
	if seed%7 == 4 && !slices.ContainsFunc(harmlessKinds(), func(k Kind) bool { return !slices.Contains(kinds, k) }) {
		kinds = harmlessKinds()
	}
	p.Harmless = !slices.ContainsFunc(kinds, Kind.harms)
	if ofStore := slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return !k.HitsStore() }); p.Tiered && len(ofStore) > 0 {
		p.Faults = storeOutages(ofStore, length, rand.New(rand.NewPCG(seed, 1)))
	}
	p.Controllers = controllersOf(seed, kinds)
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return k.HitsStore() || k.HitsControllers() && p.Controllers == 0 })
	deck := slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return !k.HitsControllers() })
	if len(deck) > 0 {
		deck = shuffled(deck, rng)[:1]
	}
	for at := quietPeriod; at < length-quietPeriod && len(kinds) > 0; {
		if len(deck) == 0 {
			deck = shuffled(kinds, rng)
		}
		s := newFault(deck[0], at, rng)
		deck = deck[1:]
		s.End = min(s.End, length)
		p.Faults = append(p.Faults, s)
		at = s.End + between(pauseMin, pauseMax, rng)
		if rng.IntN(3) == 0 && !p.Harmless { // the next fault overlaps this one
			at = between(s.Begin+time.Second, s.End+time.Second, rng)
		}
	}
	slices.SortStableFunc(p.Faults, func(a, b Fault) int { return cmp.Compare(a.Begin, b.Begin) })
	return p
}

// controllersOf returns the number of a seed's dedicated controllers. Every seed has some if all given faults need them.
func controllersOf(seed uint64, kinds []Kind) int {
	switch needed := len(kinds) > 0 && !slices.ContainsFunc(kinds, func(k Kind) bool { return !k.HitsControllers() }); {
	case seed%11 == 2 || seed%11 == 9:
		return ControllersMax
	case seed%11 == 7 || seed%11 == 10 || needed:
		return 1
	}
	return 0
}

// NextAfter returns how long after the fault with an index the next one begins that is not the store's, or the plan ends.
func (p Plan) NextAfter(i int) time.Duration {
	for _, next := range p.Faults[i+1:] {
		if !next.Kind.HitsStore() {
			return next.Begin - p.Faults[i].Begin
		}
	}
	return p.Length - p.Faults[i].Begin
}

// storeUpMin and storeUpMax bound how long the store works before it fails.
const storeUpMin, storeUpMax = 10 * time.Second, 30 * time.Second

func storeOutages(kinds []Kind, length time.Duration, rng *rand.Rand) (outages []Fault) {
	deck := shuffled(kinds, rng)
	for at := between(storeUpMin, storeUpMax, rng); at < length-quietPeriod; {
		s := newFault(deck[len(outages)%len(deck)], at, rng)
		s.Role, s.End = Any, min(s.End, length)
		outages = append(outages, s)
		at = s.End + between(storeUpMin, storeUpMax, rng)
	}
	return outages
}

func shuffled(kinds []Kind, rng *rand.Rand) []Kind {
	deck := slices.Clone(kinds)
	rng.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	return deck
}

func newFault(kind Kind, at time.Duration, rng *rand.Rand) Fault {
	least, most := kind.durationRange()
	roles := []Role{Any, Leader, Controller}
	s := Fault{Kind: kind, Begin: at, End: at + between(least, most, rng), Victim: 1 + rng.IntN(Nodes),
		Role: roles[rng.IntN(len(roles))], Seed: rng.Uint64()}
	if kind == FromController && s.Role == Controller {
		s.Role = Leader // the controller is the other end
	}
	return s
}

func between(least, most time.Duration, rng *rand.Rand) time.Duration {
	return least + time.Duration(rng.Int64N(int64(most-least)+1)).Round(100*time.Millisecond)
}

// All are the brokers.
func All() []int {
	all := make([]int, Nodes)
	for i := range all {
		all[i] = i + 1
	}
	return all
}

// Others are the brokers that are not the victim, in the order in which they follow it.
func Others(victim int) []int {
	var others []int
	for i := range Nodes - 1 {
		others = append(others, (victim+i)%Nodes+1)
	}
	return others
}
