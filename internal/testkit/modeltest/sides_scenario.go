package modeltest

import (
	"math/rand/v2"
	"slices"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// HasSides reports whether a seed has clusters with their own defaults, settings and rights: two of a mirror, or one and its restored
// successors.
func HasSides(seed uint64) bool {
	return seed%24 == 5 || seed%24 == 16 || seed%96 == 18 || seed%24 == 12
}

// sidesOperations returns the operations of a scenario with sides, which has no others but wait.
func sidesOperations() []*operation {
	var (
		side  = oneOf("side", 0, 0, 1)
		topic = shared("topic", 0, 0, 1)
		node  = oneOf("node", 1, 2, 3)
		back  = oneOf("back", 0, 1, 3)
		group = oneOf("group", 0, 1)
		with  = func(more ...parameter) []parameter {
			return append(more, oneOf("retention-ms", inherited, inherited, -1, -1, 3000, 30_000),
				oneOf("retention-bytes", inherited, inherited, inherited, -1, 1500),
				oneOf("policy", inherited, inherited, inherited, inherited, inherited, policyDelete, policyCompact, policyBoth))
		}
		settle, offline = oneOf("settle", 0, 1), oneOf("offline", 0, 0, 0, plainlyOffline, offlineInTransaction)
	)
	return append(itemOperations(), []*operation{
		row("side-defaults", 30, 1, (*world).setDefaults, with(oneOf("side", 0, 1))...),
		row("side-topic", 100, 3, (*world).createSideTopic, with(append(durabilityParameters(), topic, side, oneOf("partitions", 1, 1, 2))...)...),
		row("side-write", 100, 6, (*world).writeToSide, topic, oneOf("records", 3, 1, 8), oneOf("bytes", 0, 0, 600)),
		row("side-transact", 60, 3, (*world).transactWithSteady, topic, oneOf("end", commit, commit, abort)),
		row("side-commit", 70, 3, (*world).commitOnSide, topic, group, back),
		row("side-erase", 35, 1, (*world).erase, topic, back),
		row("side-grow", 40, 1, (*world).growSideTopic, topic),
		row("side-delete", 40, 1, (*world).deleteSideTopic, topic, oneOf("again-ms", -1, 0, 0, 3000)),
		row("side-grant", 70, 4, (*world).grant, topic, side, oneOf("user", 0, 1, 2), oneOf("revoke", 0, 1)),
		row("side-restart", 30, 1, (*world).restartSide, oneOf("side", 0, 1), node, oneOf("all", 0, 1), oneOf("stop", cleanStop, kill, powerLoss),
			oneOf("down-ms", 0, 5000)),

		row("side-mirror", 0, 0, (*world).mirrorSides, with(append(durabilityParameters(), oneOf("rate", 0, 0, 0, 1500), oneOf("narrow", 0, 0, 1))...)...),
		row("side-promote", 0, 0, (*world).promoteSides, settle, oneOf("fence", 0, 1)),
		row("side-failover", 0, 0, (*world).failOverSides, settle, offline, topic, group, oneOf("lost", 0, 0, 2)),
		row("side-drill", 0, 0, (*world).drillSides, oneOf("records", 0, 2)),
		row("side-reverse", 0, 0, (*world).reverseSides, oneOf("copy", 0, 0, 0, 1)),
		row("side-restore", 0, 0, (*world).restoreSide, with(settle, offline, oneOf("take-over", 0, 1))...),
		row("deny-store", 0, 0, (*world).denyStore, node, storeFaults(memstore.Fail, memstore.Hang), oneOf("restart", 0, 1)),
		row("fill-bucket", 0, 0, (*world).fillBucket),
	}...)
}

// generateSides returns the scenario of a seed with sides. One mirrored seed in three has only routine events.
func generateSides(seed uint64) Scenario {
	g := generator{rand: rand.New(rand.NewPCG(seed, 0)), values: map[string][]int{
		"cluster latency-us": {500}, "cluster producer-expiration-ms": {3_600_000}, "cluster faulty-max": {1},
		"cluster bucket-lag-ms": {1000}, "cluster copy-ms": {700, 2500}, "cluster cache-bytes": {1 << 20}, "cluster object-bytes": {1 << 20, 300},
	}}
	s := Scenario{cluster: g.step(clusterLine())}
	kind := []int{changingSides, changingSides, routineOnly}[g.rand.IntN(3)]
	if !Mirrored(seed) {
		kind = restoringSide
	}
	s.cluster.args["sides"], s.cluster.args["nodes"] = kind, []int{1, 3}[g.rand.IntN(2)]
	if Tiered(seed) {
		s.cluster.args["tiered"], s.cluster.args["checksums"] = firstTiered, g.rand.IntN(2)
		if kind != restoringSide {
			s.cluster.args["tiered"] = allTiered + g.rand.IntN(3)
		}
	}
	all := append(sidesOperations(), slices.DeleteFunc(operations(), func(o *operation) bool { return o.name != "wait" })...)
	var pool []*operation
	for _, o := range all {
		if g.rand.IntN(100) < o.share && (kind != routineOnly || o.name != "side-erase") {
			pool = append(pool, slices.Repeat([]*operation{o}, o.weight)...)
		}
	}
	add := func(names ...string) {
		name := names[g.rand.IntN(len(names))]
		s.steps = append(s.steps, g.step(all[slices.IndexFunc(all, func(o *operation) bool { return o.name == name })]))
		for key := range g.values { // each step draws the settings anew
			if key == name+" retention-ms" || key == name+" retention-bytes" || key == name+" policy" || key == name+" min-isr" || key == name+" unclean" {
				delete(g.values, key)
			}
		}
	}
	some := func(most int) {
		for range g.rand.IntN(most + 1) {
			s.steps = append(s.steps, g.step(pool[g.rand.IntN(len(pool))]))
		}
	}
	for side := range 2 {
		add("side-defaults")
		s.steps[side].args["side"] = side
	}
	add("side-topic")
	s.steps[len(s.steps)-1].args["side"] = 0
	add("side-write")
	some(5)
	g.sidesRounds(kind, add, some)
	s.steps = g.withItems(s.steps)
	if s.has("item-" + loss.KindToken) {
		s.cluster.args["logins"] = 1
	}
	return s
}

// withItems adds the life of an item of up to three rows: it is made on one side or both, and changed or removed later.
func (g *generator) withItems(steps []step) []step {
	all := itemOperations()
	for range g.rand.IntN(4) {
		o, at := all[g.rand.IntN(len(all))], 2
		for i := range 2 + g.rand.IntN(2) {
			s := g.step(o)
			s.args["value"] = g.rand.IntN(2) * 2
			if i == 0 {
				s.args["value"], s.args["side"] = 1, g.rand.IntN(2)*bothSides
			}
			at += 1 + g.rand.IntN(max((len(steps)-at)*2/3, 1))
			steps = slices.Insert(steps, min(at, len(steps)), s)
		}
	}
	return steps
}

func (g *generator) sidesRounds(kind int, add func(...string), some func(int)) {
	switch kind {
	case routineOnly:
		add("side-mirror")
		add("side-write")
		add("side-delete", "side-restart", "side-write")
		some(20)
	case restoringSide:
		for range 1 + g.rand.IntN(2) {
			add("deny-store", "fill-bucket", "side-write", "side-write")
			some(4)
			add("side-restore")
		}
	default:
		add("side-mirror")
		for range 1 + g.rand.IntN(3) {
			some(5)
			add("side-drill", "side-write", "side-write", "side-write")
			add("side-promote", "side-failover")
			add("side-topic", "side-grant", "side-write")
			some(5)
			add("side-reverse")
		}
	}
}
