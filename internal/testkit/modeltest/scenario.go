package modeltest

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Scenario is a cluster and a list of operations on it. Its text has a line for each:
//
//	cluster nodes=3 latency-us=500 …
//	create topic=0 partitions=1 …
//	crash node=2 power=1
type Scenario struct {
	cluster step
	steps   []step
}

// step is an operation with its arguments.
type step struct {
	operation *operation
	args      arguments
}

type arguments map[string]int

// duration returns an argument that is in milliseconds.
func (a arguments) duration(name string) time.Duration {
	return time.Duration(a[name]) * time.Millisecond
}

func (s step) String() string {
	var text strings.Builder
	text.WriteString(s.operation.name)
	for _, p := range s.operation.parameters {
		fmt.Fprintf(&text, " %s=%d", p.name, s.args[p.name])
	}
	return text.String()
}

func (s Scenario) String() string {
	var b strings.Builder
	for _, s := range append([]step{s.cluster}, s.steps...) {
		b.WriteString(s.String() + "\n")
	}
	return b.String()
}

// has reports whether the scenario has one of some operations.
func (s Scenario) has(names ...string) bool {
	return slices.ContainsFunc(s.steps, func(s step) bool { return slices.Contains(names, s.operation.name) })
}

// Parse reads what String has written. It skips empty lines and those that begin with #. An
// argument that is left out has the first of its values.
func Parse(text string) (Scenario, error) {
	known := append(allOperations(), clusterLine())
	var steps []step
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		s, err := parseStep(known, words)
		if err != nil {
			return Scenario{}, fmt.Errorf("line %d: %w", i+1, err)
		}
		if (s.operation.run == nil) != (len(steps) == 0) {
			return Scenario{}, fmt.Errorf("line %d: the first line, and no other, has to begin with cluster", i+1)
		}
		for needed, by := range map[string][]*operation{
			"mirrored": mirrorOperations(), "schemas": schemaOperations(), "staged": stagedOperations(), "sides": sidesOperations(),
		} {
			if slices.ContainsFunc(by, func(o *operation) bool { return o.name == words[0] }) && steps[0].args[needed] == 0 {
				return Scenario{}, fmt.Errorf("line %d: %s needs %s=1 in the first line", i+1, words[0], needed)
			}
		}
		steps = append(steps, s)
	}
	if len(steps) == 0 {
		return Scenario{}, errors.New("the scenario is empty")
	}
	return Scenario{cluster: steps[0], steps: steps[1:]}, nil
}

func parseStep(known []*operation, words []string) (step, error) {
	i := slices.IndexFunc(known, func(o *operation) bool { return o.name == words[0] })
	if i < 0 {
		return step{}, fmt.Errorf("there is no operation %q", words[0])
	}
	s := step{known[i], arguments{}}
	for _, p := range s.operation.parameters {
		s.args[p.name] = p.values[0]
	}
	for _, word := range words[1:] {
		name, text, _ := strings.Cut(word, "=")
		value, err := strconv.Atoi(text)
		if _, has := s.args[name]; !has || err != nil {
			return step{}, fmt.Errorf("%q is not a parameter of %s with a number", word, words[0])
		}
		s.args[name] = value
	}
	return s, nil
}

// Tiered reports whether a seed's cluster has an object store.
func Tiered(seed uint64) bool { return seed%3 == 0 }

// Mirrored reports whether a seed has a second cluster.
func Mirrored(seed uint64) bool { return seed%6 == 5 || seed%12 == 4 || seed%48 == 18 }

// HasSchemas reports whether a seed uses the schema registry.
func HasSchemas(seed uint64) bool { return seed%5 == 1 || seed%5 == 3 }

// FaultyDisks reports whether a seed may have damaged, replaced, full and slow disks. None of these is mirrored.
func FaultyDisks(seed uint64) bool { return seed%2 == 1 && !Mirrored(seed) || seed%12 == 8 }

// Harmless reports whether a seed has only the work of clients and operators. None of these is mirrored, or has faulty disks.
func Harmless(seed uint64) bool { return seed%24 == 10 || seed%48 == 6 || seed%48 == 26 }

// Adopted reports whether a seed's cluster continues one of Kafka. None of these has Windows' rules.
func Adopted(seed uint64) bool { return seed%7 == 2 && seed%4 != 0 && !Harmless(seed) }

// Generate returns a seed's scenario.
func Generate(seed uint64) Scenario {
	switch {
	case Staged(seed):
		return withControllers(seed, generateStaged(seed))
	case HasSides(seed):
		return withControllers(seed, generateSides(seed))
	}
	return withControllers(seed, generateOrdinary(seed))
}

// generateOrdinary returns the scenario of any other seed. In one of three, settings of the nodes change now and then. If it is adopted,
// Kafka has created its first topic. Half of the clusters with more than three nodes have racks, prefer one for leaders, and lose one.
// One in four has topic policies. Where nodes have two log directories, an operator moves partitions between them by hand.
// In some clusters, a sync fails on every node.
func generateOrdinary(seed uint64) Scenario {
	s, added := generateSteps(seed), addedOperations()
	adopt, tune, crashRack := added[0], added[1], added[2]
	g := generator{rand: rand.New(rand.NewPCG(seed, 1)), values: map[string][]int{}}
	if g.rand.IntN(3) == 0 {
		for range 1 + len(s.steps)/8 {
			s.steps = slices.Insert(s.steps, 1+g.rand.IntN(len(s.steps)), g.step(tune))
		}
	}
	if Adopted(seed) {
		first := g.step(adopt)
		maps.Copy(first.args, s.steps[0].args)
		s.steps[0] = first
	}
	if s.cluster.args["nodes"] > 3 && g.rand.IntN(2) == 0 {
		s.cluster.args["racks"] = 3
		if !Harmless(seed) {
			s.steps = slices.Insert(s.steps, 1+g.rand.IntN(len(s.steps)), g.step(crashRack))
		}
	}
	if s.cluster.args["mirrored"] == 0 && g.rand.IntN(8) == 0 { // a mirror would pause for good
		s.cluster.args["producer-states"] = 1 + g.rand.IntN(4)
		if s.cluster.args["producer-expiration-ms"] > int(producerIdleMin.Milliseconds()) {
			s.cluster.args["producer-expiration-ms"] = 0 // as a default, which lets the nodes reclaim the room
		}
	}
	if g.rand.IntN(4) == 0 {
		for range 1 + len(s.steps)/16 {
			s.steps = slices.Insert(s.steps, 1+g.rand.IntN(len(s.steps)), g.step(policyOperation()))
		}
	}
	if !Mirrored(seed) && !Harmless(seed) {
		s.steps = g.withAvailability(s.steps)
	}
	if s.cluster.args["racks"] > 0 {
		for range 1 + len(s.steps)/16 {
			s.steps = slices.Insert(s.steps, 1+g.rand.IntN(len(s.steps)), g.step(preferRackOperation()))
		}
	}
	if s.cluster.args["log-dirs"] > 1 && !Harmless(seed) {
		for range 1 + len(s.steps)/16 {
			s.steps = slices.Insert(s.steps, 1+g.rand.IntN(len(s.steps)), g.step(moveByHandOperation()))
		}
	}
	if !Mirrored(seed) && !Harmless(seed) && g.rand.IntN(3) > 0 {
		s.steps = slices.Insert(s.steps, 1+g.rand.IntN(len(s.steps)), g.step(failSyncsOperation()))
	}
	return s
}

// withAvailability adds serve after one step in eight, and outlast to every other scenario.
func (g *generator) withAvailability(steps []step) []step {
	for range 1 + len(steps)/8 {
		steps = slices.Insert(steps, 1+g.rand.IntN(len(steps)), g.step(serveOperation()))
	}
	if g.rand.IntN(2) == 0 {
		steps = slices.Insert(steps, 1+g.rand.IntN(len(steps)), g.step(outlastOperation()))
	}
	return steps
}

// generateSteps returns a scenario that begins with create. Each seed uses only a subset of the operations and of each
// parameter's values (swarm testing). A short scenario then repeats and combines those few, which a uniform choice would
// rarely do.
func generateSteps(seed uint64) Scenario {
	g := generator{rand: rand.New(rand.NewPCG(seed, 0)), values: map[string][]int{}}
	var pool []*operation
	named := map[string]*operation{}
	all := operations()
	if FaultyDisks(seed) {
		all = append(all, diskOperations()...)
	}
	if Tiered(seed) {
		all = append(all, storeOperations()...)
	}
	if HasSchemas(seed) {
		all = append(all, schemaOperations()...)
	}
	if Mirrored(seed) {
		all = slices.DeleteFunc(append(all, mirrorOperations()...), func(o *operation) bool {
			return o.name == "backup" || strings.HasSuffix(o.name, "-shared") || o.name == "standby-fail-store" && !Tiered(seed)
		})
		g.values = map[string][]int{
			"cluster nodes": {3}, "min-isr": {0, 1}, "delete-retention-ms": {[]int{3_600_000, 3_600_000, 500, 3000}[g.rand.IntN(4)]},
		}
		if Tiered(seed) { // these seeds are few, so most should evict
			g.values["policy"], g.values["segment-ms"] = []int{policyDelete, policyDelete, policyDelete, policyBoth}, []int{1, 100}
		}
	}
	if Harmless(seed) {
		all = slices.DeleteFunc(append(all, plannedOperations()...), func(o *operation) bool { return !o.harmless() })
		g.values["write acks"], g.values["create replicas"] = []int{1, 1, -1}, []int{1, 2, 2, 3}
	}
	for _, o := range all {
		named[o.name] = o
		if g.rand.IntN(100) < o.share {
			pool = append(pool, slices.Repeat([]*operation{o}, o.weight)...)
		}
	}
	s := Scenario{cluster: g.cluster(seed)}
	add := func(names ...string) { s.steps = append(s.steps, g.step(named[names[g.rand.IntN(len(names))]])) }
	some := func(count int) {
		deleted := false
		for range count {
			o := pool[g.rand.IntN(len(pool))]
			if deleted && g.rand.IntN(3) == 0 { // after a few operations without the topic
				o, deleted = named["undelete"], false
			}
			s.steps, deleted = append(s.steps, g.step(o)), deleted || o.name == "delete-topic"
		}
	}
	if Mirrored(seed) {
		g.mirrorRounds(add, some)
		return s
	}
	for round := range 1 + g.rand.IntN(4) {
		if round > 0 {
			add("check")
		}
		add("create")
		some(3 + g.rand.IntN(20))
		if Harmless(seed) {
			continue
		}
		if Tiered(seed) && g.rand.IntN(2) == 0 {
			add("damage-object", "damage-object", "damage-object", "lose-object", "lose-replica", "clone", "move-bucket", "replace-bucket",
				"switch-off", "switch-default-off")
			some(g.rand.IntN(4))
		}
		if g.rand.IntN(2) == 0 { // a long absence, with something for the node to miss
			add("write", "write-txn")
			add("wait", "write")
			add("isolate", "crash")
			add("configure", "delete-records", "write", "end-txn")
			some(g.rand.IntN(5))
			add("trickle")
		}
		if HasSchemas(seed) {
			g.schemaHistory(add)
			add("register", "write-invalid")
		}
		if g.rand.IntN(3) == 0 { // the check meets logs that have just been recovered
			add("crash", "crash-all")
		}
		if Tiered(seed) && g.rand.IntN(3) > 0 {
			add("restore", "restore", "await-sweep", "await-sweep", "outlast-store")
			if HasSchemas(seed) {
				add("register")
			}
		}
	}
	return s
}

type generator struct {
	rand   *rand.Rand
	values map[string][]int // that this seed uses, by operation and parameter
}

// cluster returns a seed's first line.
func (g *generator) cluster(seed uint64) step {
	s := g.step(clusterLine())
	if seed%4 == 0 { // not by chance, so that every short run has some
		s.args["windows"] = 1
	}
	if seed%12 == 2 || seed%36 == 3 {
		s.args["nodes"] = 1
	}
	if Tiered(seed) {
		s.args["tiered"], s.args["checksums"] = allTiered, int(seed/9%2)
		if Mirrored(seed) {
			s.args["tiered"] = []int{allTiered, firstTiered, allTiered, secondTiered}[seed/48%4]
		}
	}
	if Mirrored(seed) {
		s.args["mirrored"] = 1
	}
	if HasSchemas(seed) {
		s.args["schemas"] = []int{schemasOnly, schemasOfRecords, schemasOfRecords}[g.rand.IntN(3)]
		if Mirrored(seed) { // a mirror leaves a registry alone whose source has no schemas
			s.args["schemas"] = schemasOfRecords
		}
	}
	return s
}

// schemaHistory may add a history that leaves a leader of the registry with little to go by: the newest schema is deleted and
// compacted away, or the leader is replaced behind its back.
func (g *generator) schemaHistory(add func(...string)) {
	switch g.rand.IntN(4) {
	case 0:
		add("register")
		add("delete-schemas")
		add("trickle-levels")
		add("registry-elect", "registry-reassign", "registry-stop", "crash-all")
		add("register")
	case 1:
		add("register")
		add("registry-isolate", "registry-cut", "registry-slow")
		add("wait", "write")
		add("register", "delete-schemas", "evolve")
		add("read-schemas", "write", "write-invalid")
	case 2:
		add("register")
		add("registry-slow")
		add("registry-elect")
		add("register", "set-level")
	}
}

// mirrorRounds adds the life of a mirror: it is created, follows, takes over, and is reversed, up to three times. add adds
// one of some operations, and some adds any.
func (g *generator) mirrorRounds(add func(...string), some func(int)) {
	add("create")
	some(g.rand.IntN(8))
	add("mirror")
	for round := range 1 + g.rand.IntN(3) {
		if round > 0 {
			add("reverse")
		}
		add("create")
		some(3 + g.rand.IntN(12))
		if g.rand.IntN(2) == 0 { // the source changes while the mirror cannot see it
			add("write", "write-txn", "commit")
			add("check", "wait")
			add("cut-link", "pause", "standby-crash-all")
			add("write", "write-txn", "write-idempotent")
			add("delete-records", "trickle", "end-txn", "commit", "delete-topic")
			some(g.rand.IntN(5))
		}
		if g.rand.IntN(6) == 0 {
			add("separate")
		}
		if g.rand.IntN(2) == 0 {
			add("check")
			some(g.rand.IntN(8))
		}
		add("write", "write-idempotent", "commit", "offsets-txn")
		add("promote", "failover")
		some(g.rand.IntN(8))
		if g.rand.IntN(8) == 0 {
			add("separate")
		}
	}
	add("reverse", "wait")
}

func (g *generator) step(o *operation) step {
	s := step{o, arguments{}}
	for _, p := range o.parameters {
		if len(p.values) == 1 {
			s.args[p.name] = p.values[0]
			continue
		}
		key := o.name + " " + p.name
		if p.shared {
			key = p.name
		}
		if g.values[key] == nil {
			for range 1 + g.rand.IntN(2*len(p.values)) {
				g.values[key] = append(g.values[key], p.values[g.rand.IntN(len(p.values))])
			}
		}
		s.args[p.name] = g.values[key][g.rand.IntN(len(g.values[key]))]
	}
	return s
}
