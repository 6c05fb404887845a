package interop

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

func installTransactions(ctx context.Context, t *tools) error {
	for _, install := range []func(context.Context, *tools) error{installKafka, installOlderKafka(kafka39), installKcat, installKafkaJS} {
		if err := install(ctx, t); err != nil {
			return err
		}
	}
	var err error
	if t.built.transactor, err = t.kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "transactors", "java"),
		"transactor-classes"); err != nil {
		return err
	}
	t.built.golang, err = t.buildGo(ctx, "transactors")
	return err
}

// exactlyOnce is the state of the suite transactions. Each client writes to its own topics, and another client reads
// them.
type exactlyOnce struct {
	*ownCluster
	participants []*participant
	dir          string // for logs
}

// runTransactions has all transactional clients write, copy, get killed and fence each other, at the same time.
func runTransactions(s *suiteRun) {
	dir, err := os.MkdirTemp("", "chronik-transactors-")
	defer os.RemoveAll(dir)
	s.onTarget(func(own *ownCluster) {
		x := &exactlyOnce{ownCluster: own, dir: dir}
		own.check("a directory for logs", func(c *check) { c.NoError(err) })
		x.runClients()
		x.usesTransactionTools()
		x.runsCopier()
		x.dumpsState()
	})
}

// runClients has all clients do the same things at the same time.
func (x *exactlyOnce) runClients() {
	defer func() {
		for _, p := range x.participants {
			p.end()
		}
	}()
	if !x.check("clients start", x.start) {
		return
	}
	x.each("has a producer", x.opens)
	x.load()
	x.each("ends", func(c *check, p *participant) error {
		return writeEndMarks(p.first, c.topic(p.client+"-one"), c.topic(p.client+"-two"))
	})
	x.each("what was committed, exactly once", x.isExact("one", "two"))
	x.each("a second producer with the id fences the first", x.fences)
	x.each("killed in a transaction, and goes on", x.diesAndGoesOn)
	x.each("forgets a transaction", x.forgets)
	x.each("fenced, killed, forgotten: exactly once", x.isExact("odd"))
	x.each("comes back to a transaction that has timed out", x.comesBack)
	x.each("killed while it copies, with its group's offsets in the transaction", x.diesCopying)
	x.each("copies the rest: exactly once", x.copiesTheRest)
}

// start creates all topics, and starts all processes.
func (x *exactlyOnce) start(c *check) {
	all := transactionalClients(x.suiteRun)
	var topics []string
	for client, run := range all {
		x.participants = append(x.participants, &participant{client: client, run: run, dir: x.dir, ctx: x.Ctx, read: contents{}})
		for _, name := range []string{"one", "two", "odd", "copy"} {
			topics = append(topics, c.topic(client+"-"+name))
		}
	}
	slices.SortFunc(x.participants, func(a, b *participant) int { return strings.Compare(a.client, b.client) })
	for _, p := range x.participants {
		c.NoError(p.start())
	}
	x.createTopics(c, partitionsOfEach, topics...)
}

// each runs a check for all clients at the same time.
func (x *exactlyOnce) each(name string, do func(c *check, p *participant) error) {
	var running sync.WaitGroup
	for _, p := range x.participants {
		running.Go(func() {
			x.clone().check(p.client+": "+name, func(c *check) { c.NoError(do(c, p)) })
		})
	}
	running.Wait()
}

func (x *exactlyOnce) opens(c *check, p *participant) error {
	_, err := p.first.ask("open %s 60000", c.topic(p.client))
	return err
}

// intensity returns how often a node is killed, and how many transactions each client commits before, during and after
// each outage.
func (x *exactlyOnce) intensity() (kills int, commits int32) {
	if x.options.long {
		return 10, 50
	}
	return 1, 10
}

// load has all clients write transactions, and kills a node in the middle.
func (x *exactlyOnce) load() {
	var enough atomic.Bool
	_, ahead := x.intensity()
	var loading sync.WaitGroup
	loading.Go(func() {
		x.each("commits and aborts in turn", func(c *check, p *participant) error {
			for turn := 0; !enough.Load(); turn++ {
				// Everything is copied later, so no client may get far ahead.
				for !enough.Load() && p.commits.Load() > x.slowest()+ahead {
					time.Sleep(time.Millisecond)
				}
				one := write{topic: c.topic(p.client + "-one"), partition: turn % partitionsOfEach}
				two := write{topic: c.topic(p.client + "-two"), partition: turn / 2 % partitionsOfEach}
				if err := p.transactUnderFaults(c.topic(p.client), [...]string{"commit", "abort"}[turn%2],
					p.nextWrites(one, two)); err != nil {
					p.failed.Store(true)
					return err
				}
			}
			return nil
		})
	})
	x.check("a node is killed, and comes back, while all commit", func(c *check) {
		defer enough.Store(true)
		x.commitMore(c)
		kills, _ := x.intensity()
		if len(x.Nodes) == 1 { // of Kafka's, which takes long to come back
			kills = 0
		}
		for range kills {
			of, err := x.view.AwaitTopic(c.Ctx, c.topic(x.participants[0].client+"-one"), x.IDs(), cluster.FullISR)
			c.NoError(err)
			c.NoError(x.Node(of[0].Leader).Kill())
			x.commitMore(c)
			c.NoError(x.Start(c.Ctx, of[0].Leader))
			x.commitMore(c)
		}
	})
	loading.Wait()
}

// slowest returns the lowest number of commits among the clients that have not failed.
func (x *exactlyOnce) slowest() int32 {
	least := int32(math.MaxInt32)
	for _, p := range x.participants {
		if !p.failed.Load() {
			least = min(least, p.commits.Load())
		}
	}
	return least
}

// commitMore waits until each client has committed more transactions.
func (x *exactlyOnce) commitMore(c *check) {
	const limit = 2 * time.Minute
	_, more := x.intensity()
	var targets []int32
	for _, p := range x.participants {
		targets = append(targets, p.commits.Load()+more)
	}
	c.within(limit, 10*time.Millisecond, func() error {
		var late error
		for i, p := range x.participants {
			if p.failed.Load() {
				return nil // and says so itself
			}
			if n := p.commits.Load(); n < targets[i] {
				late = errors.Join(late, fmt.Errorf("%s has committed %d transactions, not %d", p.client, n, targets[i]))
			}
		}
		return late
	})
}

// writeEndMarks commits a zero to each partition of the topics, which tells consumers where to stop.
func writeEndMarks(t *clientProcess, topics ...string) error {
	if _, err := t.ask("open %s 60000", topics[0]+"-ends"); err != nil {
		return err
	}
	var zeros []write
	for _, topic := range topics {
		for partition := range partitionsOfEach {
			zeros = append(zeros, write{topic: topic, partition: partition})
		}
	}
	return commitWrites(t, zeros)
}

// readBy reads one of p's topics with the second process of the next client.
func (x *exactlyOnce) readBy(p *participant, read contents, topic string) error {
	i := slices.Index(x.participants, p)
	neighbour := x.participants[(i+1)%len(x.participants)]
	text, err := neighbour.second.ask("read %s %d", topic, partitionsOfEach)
	if err != nil {
		return err
	}
	return read.add(topic, text)
}

// isExact returns a check that reads more topics, and compares everything read so far with the ledger.
func (x *exactlyOnce) isExact(names ...string) func(*check, *participant) error {
	return func(c *check, p *participant) error {
		for _, name := range names {
			if err := x.readBy(p, p.read, c.topic(p.client+"-"+name)); err != nil {
				return err
			}
		}
		return p.ledger.check(p.read)
	}
}

func (x *exactlyOnce) fences(c *check, p *participant) error {
	id, index := c.topic(p.client+"-zombie"), write{topic: c.topic(p.client + "-odd"), partition: 0}
	if _, err := p.first.ask("open %s 60000", id); err != nil {
		return err
	}
	if err := p.leaveOpen(p.first, index); err != nil {
		return err
	}
	if _, err := p.second.ask("open %s 60000", id); err != nil {
		return err
	}
	if err := p.transact(p.second, p.nextWrites(index)...); err != nil {
		return err
	}
	if _, err := p.first.ask("commit"); !errors.Is(err, errFenced) {
		return fmt.Errorf("commit of a producer whose id another has: got %w, want %w", err, errFenced)
	}
	return nil
}

func (x *exactlyOnce) diesAndGoesOn(c *check, p *participant) error {
	id, index := c.topic(p.client+"-killed"), write{topic: c.topic(p.client + "-odd"), partition: 1}
	opensAndCommits := func() error {
		if _, err := p.second.ask("open %s 60000", id); err != nil {
			return err
		}
		return p.transact(p.second, p.nextWrites(index)...)
	}
	if err := opensAndCommits(); err != nil {
		return err
	}
	if err := p.leaveOpen(p.second, index); err != nil {
		return err
	}
	if err := p.restart(); err != nil {
		return err
	}
	return opensAndCommits()
}

// forgottenMillis is the timeout of the transaction that is left open. A busy machine must be able to commit one
// within it.
const forgottenMillis = 5000

// forgets leaves a transaction open. What is committed behind it is read once it has timed out.
func (x *exactlyOnce) forgets(c *check, p *participant) error {
	id, index := c.topic(p.client+"-forgotten"), write{topic: c.topic(p.client + "-odd"), partition: 2}
	if _, err := p.first.ask("open %s %d", id, forgottenMillis); err != nil {
		return err
	}
	if err := p.transact(p.first, p.nextWrites(index)...); err != nil {
		return err
	}
	if err := p.leaveOpen(p.first, index); err != nil {
		return err
	}
	return writeEndMarks(p.second, index.topic)
}

// comesBack commits a transaction that has timed out, which must fail, and then a new one.
func (x *exactlyOnce) comesBack(c *check, p *participant) error {
	if _, err := p.first.ask("commit"); !errors.Is(err, errFenced) && !errors.Is(err, errFailed) {
		return fmt.Errorf("commit of a transaction that has timed out: got %w, want an error", err)
	}
	if _, err := p.first.ask("open %s 60000", c.topic(p.client+"-forgotten")); err != nil {
		return err
	}
	return p.transact(p.first, p.nextWrites(write{topic: c.topic(p.client + "-odd")})...)
}

func (x *exactlyOnce) diesCopying(c *check, p *participant) error {
	name := c.topic(p.client)
	if _, err := p.second.ask("open %s-copying 60000", name); err != nil {
		return err
	}
	if _, err := p.second.ask("copy %s-group %s-one %s-copy 5", name, name, name); err != nil {
		return err
	}
	return p.restart()
}

func (x *exactlyOnce) copiesTheRest(c *check, p *participant) error {
	name := c.topic(p.client)
	if _, err := p.first.ask("open %s-copying 60000", name); err != nil {
		return err
	}
	if err := p.first.tell("copy %s-group %s-one %s-copy 0", name, name, name); err != nil {
		return err
	}
	read := contents{}
	if err := x.readBy(p, read, name+"-copy"); err != nil {
		return fmt.Errorf("%w\n%s, which copies, has logged last:\n%s", err, p.client, p.first.logged())
	}
	if err := p.first.tell("stop"); err != nil {
		return err
	}
	if _, err := p.first.answer("copy"); err != nil {
		return err
	}
	for partition, numbers := range p.read[name+"-one"] {
		if err := p.ledger.compare(read[name+"-copy"][partition], numbers); err != nil {
			return fmt.Errorf("partition %d: %w", partition, err)
		}
	}
	return nil
}
