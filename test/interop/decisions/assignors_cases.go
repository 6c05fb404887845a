package decisions

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/chronik/chronik/internal/coordinator/group/assignor"
	"github.com/chronik/chronik/internal/kafka/model"
)

// changingGroup is a group whose members come and go, and whose topics grow.
type changingGroup struct {
	*rand.Rand
	assignor.Group
	subscriptions [][]int
	racks         int
	static        bool
}

// drawAssignorCases generates groups that change step by step. In each case the members start with chronik's
// assignment from the case before. The seeds are fixed, so failures can be reproduced.
func drawAssignorCases(name string, assign func(assignor.Group) [][]assignor.Partition, lives int) (cases []*assignorCase) {
	const changes = 15
	for life := range lives {
		g := &changingGroup{Rand: rand.New(rand.NewPCG(uint64(life), 0)), static: life%5 == 0}
		if life%3 == 0 && name != "simple" {
			g.racks = 2 + g.IntN(3)
		}
		g.begin(life%2 == 0)
		for range changes {
			one := &assignorCase{Assignor: name, Group: g.Group, chronik: assign(g.Group)}
			cases = append(cases, one)
			g.Topics, g.Members = slices.Clone(g.Topics), slices.Clone(g.Members)
			for m := range g.Members {
				g.Members[m].Current = one.chronik[m]
			}
			for range 1 + g.IntN(2) {
				g.change()
			}
		}
	}
	return cases
}

func (g *changingGroup) begin(mixed bool) {
	var all []int
	unit := 1 + g.IntN(12) // so that topics often have the same size
	for t := range 1 + g.IntN(6) {
		g.Topics, all = append(g.Topics, assignor.Topic{ID: model.TopicID{byte(t)}}), append(all, t)
		g.grow(&g.Topics[t], unit*(1+g.IntN(3)))
	}
	g.subscriptions = [][]int{all}
	for mixed && len(g.subscriptions) < 4 {
		g.subscriptions = append(g.subscriptions, slices.Sorted(slices.Values(g.Perm(len(all))[:1+g.IntN(len(all))])))
	}
	for range 1 + g.IntN(25) {
		g.join()
	}
}

func (g *changingGroup) change() {
	switch m, event := g.IntN(len(g.Members)), g.IntN(8); {
	case event == 0:
		g.grow(&g.Topics[g.IntN(len(g.Topics))], 1+g.IntN(4))
	case event == 1:
		g.Members[m].Topics = g.subscriptions[g.IntN(len(g.subscriptions))]
	case event < 5 && len(g.Members) > 1:
		g.Members = slices.Delete(g.Members, m, m+1)
	default:
		g.join()
	}
}

func (g *changingGroup) join() {
	m := assignor.Member{ID: fmt.Sprint(g.Uint64()), Topics: g.subscriptions[g.IntN(len(g.subscriptions))]}
	if g.static {
		m.Instance = fmt.Sprint(g.Uint64())
	}
	if g.racks > 0 {
		m.Rack = g.rack()
	}
	g.Members = append(g.Members, m)
	slices.SortFunc(g.Members, func(a, b assignor.Member) int { return cmp.Compare(a.ID, b.ID) })
}

func (g *changingGroup) grow(topic *assignor.Topic, partitions int) {
	topic.Partitions += partitions
	for g.racks > 0 && len(topic.Racks) < topic.Partitions {
		topic.Racks = append(topic.Racks, []string{g.rack(), g.rack()})
	}
}

func (g *changingGroup) rack() string { return fmt.Sprint(g.IntN(g.racks)) }
