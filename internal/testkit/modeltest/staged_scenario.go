package modeltest

import (
	"math/rand/v2"
	"slices"
)

// Staged reports whether a mirrored seed moves its topics one at a time.
func Staged(seed uint64) bool { return seed%24 == 23 }

// stagedOperations returns the operations of a move in stages, which has no others.
func stagedOperations() []*operation {
	var (
		team  = oneOf("team", 0, 1, 2)
		group = oneOf("group", 0, 1)
		key   = oneOf("key", 0, 1, 2)
	)
	return []*operation{
		row("stage-check", 100, 2, (*world).checkStages),
		row("stage-write", 100, 8, (*world).writeStaged, team, key, oneOf("tombstone", 0, 0, 1), oneOf("end", leaveOpen, leaveOpen, commit, abort)),
		row("stage-commit", 100, 5, (*world).commitStaged, team, group),
		row("stage-apart", 40, 1, (*world).stayApart, key),
		row("stage-astray", 50, 2, (*world).writeAstray, team),
		interruptible(row("stage-promote", 100, 4, (*world).promoteStaged, team, oneOf("fence", 0, 1), group), 0, 0, 1),
		interruptible(row("stage-failover", 70, 3, (*world).failOverStaged, team, oneOf("lost", 0, 1), group), 0, 0, 1),
		interruptible(row("stage-drill", 60, 2, (*world).drillStaged, team, key, group, oneOf("late", 0, 1), oneOf("ms", 0, 5000)), 0),
		interruptible(row("stage-reverse", 100, 5, (*world).reverseStaged, team, oneOf("copy", 0, 0, 1)), 0, 0, 1),
	}
}

// generateStaged returns the scenario of a staged seed. Every other one has a chain.
func generateStaged(seed uint64) Scenario {
	g := generator{rand: rand.New(rand.NewPCG(seed, 0)), values: map[string][]int{
		"cluster nodes": {3}, "cluster latency-us": {500}, "cluster producer-expiration-ms": {3_600_000},
	}}
	s := Scenario{cluster: g.step(clusterLine())}
	s.cluster.args["staged"] = twoSides + int(seed/24%2)
	var pool []*operation
	for _, o := range stagedOperations() {
		if g.rand.IntN(100) < o.share {
			pool = append(pool, slices.Repeat([]*operation{o}, o.weight)...)
		}
	}
	for range 10 + g.rand.IntN(20) {
		s.steps = append(s.steps, g.step(pool[g.rand.IntN(len(pool))]))
	}
	return s
}
