package sim

import (
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Options say what to run.
type Options struct {
	Seed uint64
	// Trace, if not nil, gets a line for each step, in a column for each node.
	Trace io.Writer
	// Calm runs without faults.
	Calm bool
	// Groups selects a different run of the seed, with a group and its members.
	Groups bool
}

// Result is the outcome of a run.
type Result struct {
	Seed      uint64
	Groups    bool       // as in Options
	Hash      uint64     // of the trace: equal for equal seeds and builds
	Violation *Violation // nil if all invariants held
	Stats     Stats
	Plan      string
}

// Run simulates one cluster: startup, a phase with clients and faults, and recovery. A panic counts as a violation. A
// process can have only one run at a time.
func Run(o Options) Result {
	defer seedRaftRandomness(o.Seed)()
	w := &world{rng: mathrand.New(mathrand.NewPCG(o.Seed, 1)), trace: trace{out: o.Trace, hash: hashBasis}}
	pl := newPlan(w.rng, o.Calm)
	switch {
	case o.Groups:
		pl.addGroup(kindOf(o.Seed), mathrand.New(mathrand.NewPCG(o.Seed, 4)))
	case Transactional(o.Seed):
		pl.addTransactions(mathrand.New(mathrand.NewPCG(o.Seed, 3)))
	}
	if !o.Groups && Tiered(o.Seed) {
		pl.addTiering(mathrand.New(mathrand.NewPCG(o.Seed, 5)))
	}
	pl.onlyPlanned = pl.onlyPlanned && pl.group == nil && pl.transactional == nil && pl.tiered == nil // they add faults
	c := newCluster(w, pl)
	w.trace.begin(pl.nodes)
	w.note(-1, fmt.Sprintf("seed %d: %s", o.Seed, pl))
	c.runRecovering(c.run)
	c.stats.Virtual, c.stats.Events = w.now, int(w.order)
	return Result{
		Seed: o.Seed, Groups: o.Groups, Hash: w.trace.hash, Violation: c.checkers.violation, Stats: c.stats, Plan: pl.String(),
	}
}

// seedRaftRandomness replaces crypto/rand.Reader, from which Raft draws its election timeouts, by a seeded source.
func seedRaftRandomness(seed uint64) (restore func()) {
	before := rand.Reader
	if _, replaced := before.(*seededReader); replaced {
		panic("sim: two runs at a time in one process")
	}
	rand.Reader = &seededReader{mathrand.NewPCG(seed, 2)}
	return func() { rand.Reader = before }
}

// seededReader is a deterministic stand-in for crypto/rand.Reader.
type seededReader struct{ source *mathrand.PCG }

// Read implements io.Reader.
func (j *seededReader) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(j.source.Uint64())
	}
	return len(b), nil
}

func (c *cluster) run() {
	w := c.w
	for _, n := range c.nodes {
		w.after(w.between(0, 500*time.Millisecond), n.start)
	}
	w.after(time.Second, c.addLearners)
	w.after(100*time.Millisecond, c.createTopics)
	w.runUntil(c.plan.warmUp)
	c.beginClients()
	if !c.plan.calm {
		c.beginFaults()
	}
	w.runUntil(c.plan.faultsEnd)
	c.heal()
	if c.store != nil {
		w.after(recoveryMax-garbageMax, func() { c.checkers.Tiers.findGarbage(c.checkers) })
	}
	w.runUntil(c.plan.faultsEnd + recoveryMax)
	c.checkProgress()
}

func (c *cluster) beginClients() {
	for i := range c.plan.partitions {
		for k := range c.plan.producers {
			p := &producer{
				c: c, partition: i, id: -1, idempotent: k%2 == 0 || !c.plan.plainProducers, until: c.plan.faultsEnd,
			}
			if p.idempotent {
				p.id = model.ProducerID(1000 + i*10 + k)
			}
			p.value = uint64(i*10+k) << 40
			c.producers = append(c.producers, p)
			p.begin()
		}
		if c.plan.leaderAcks {
			c.produceWithLeaderAcks(i)
		}
		r := &consumer{c: c, partition: i, until: c.plan.faultsEnd + recoveryMax}
		c.consumers = append(c.consumers, r)
		r.begin()
	}
	c.beginTransactions()
	c.beginGroup()
}
