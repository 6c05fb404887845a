package transactions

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
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// Install installs and builds the transactional clients.
func Install(ctx context.Context, t *toolchain.Tools) error {
	for _, install := range []func(context.Context, *toolchain.Tools) error{toolchain.InstallKafka, toolchain.InstallOlderKafka(toolchain.Kafka39), toolchain.InstallKcat, toolchain.InstallKafkaJS} {
		if err := install(ctx, t); err != nil {
			return err
		}
	}
	var err error
	if t.Built.Transactor, err = t.Kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "transactors", "java"),
		"transactor-classes"); err != nil {
		return err
	}
	t.Built.TransactorGolang, err = t.BuildGo(ctx, "transactors")
	return err
}

// exactlyOnce is the state of the suite transactions. Each client writes to its own topics, and another client reads
// them.
type exactlyOnce struct {
	*harness.OwnCluster
	participants []*participant
	dir          string // for logs
}

// Run has all transactional clients write, copy, get killed and fence each other, at the same time.
func Run(s *harness.Suite) {
	dir, err := os.MkdirTemp("", "chronik-transactors-")
	defer os.RemoveAll(dir)
	s.OnTarget(func(own *harness.OwnCluster) {
		x := &exactlyOnce{OwnCluster: own, dir: dir}
		own.Check("a directory for logs", func(c *harness.Check) { c.NoError(err) })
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
	if !x.Check("clients start", x.start) {
		return
	}
	x.each("has a producer", x.opens)
	x.load()
	x.each("ends", func(c *harness.Check, p *participant) error {
		return writeEndMarks(p.first, c.Topic(p.client+"-one"), c.Topic(p.client+"-two"))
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
func (x *exactlyOnce) start(c *harness.Check) {
	all := transactionalClients(x.Suite)
	var topics []string
	for client, run := range all {
		x.participants = append(x.participants,
			&participant{client: client, run: run, dir: x.dir, ctx: x.Ctx, read: workload.Contents{}})
		for _, name := range []string{"one", "two", "odd", "copy"} {
			topics = append(topics, c.Topic(client+"-"+name))
		}
	}
	slices.SortFunc(x.participants, func(a, b *participant) int { return strings.Compare(a.client, b.client) })
	for _, p := range x.participants {
		c.NoError(p.start())
	}
	x.CreateTopics(c, workload.Partitions, topics...)
}

// each runs a check for all clients at the same time.
func (x *exactlyOnce) each(name string, do func(c *harness.Check, p *participant) error) {
	var running sync.WaitGroup
	for _, p := range x.participants {
		running.Go(func() {
			x.Clone().Check(p.client+": "+name, func(c *harness.Check) { c.NoError(do(c, p)) })
		})
	}
	running.Wait()
}

func (x *exactlyOnce) opens(c *harness.Check, p *participant) error {
	_, err := p.first.Ask("open %s 60000", c.Topic(p.client))
	return err
}

// intensity returns how often a node is killed, and how many transactions each client commits before, during and after
// each outage.
func (x *exactlyOnce) intensity() (kills int, commits int32) {
	if x.Options.Long {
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
		x.each("commits and aborts in turn", func(c *harness.Check, p *participant) error {
			for turn := 0; !enough.Load(); turn++ {
				// Everything is copied later, so no client may get far ahead.
				for !enough.Load() && p.commits.Load() > x.slowest()+ahead {
					time.Sleep(time.Millisecond)
				}
				one := workload.Write{Topic: c.Topic(p.client + "-one"), Partition: turn % workload.Partitions}
				two := workload.Write{Topic: c.Topic(p.client + "-two"), Partition: turn / 2 % workload.Partitions}
				if err := p.transactUnderFaults(c.Topic(p.client), [...]string{"commit", "abort"}[turn%2],
					p.nextWrites(one, two)); err != nil {
					p.failed.Store(true)
					return err
				}
			}
			return nil
		})
	})
	x.Check("a node is killed, and comes back, while all commit", func(c *harness.Check) {
		defer enough.Store(true)
		x.commitMore(c)
		kills, _ := x.intensity()
		if len(x.Nodes) == 1 { // of Kafka's, which takes long to come back
			kills = 0
		}
		for range kills {
			of, err := x.View.AwaitTopic(c.Ctx, c.Topic(x.participants[0].client+"-one"), x.IDs(), cluster.FullISR)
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
func (x *exactlyOnce) commitMore(c *harness.Check) {
	const limit = 2 * time.Minute
	_, more := x.intensity()
	var targets []int32
	for _, p := range x.participants {
		targets = append(targets, p.commits.Load()+more)
	}
	c.Within(limit, 10*time.Millisecond, func() error {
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
func writeEndMarks(t *clientproc.Process, topics ...string) error {
	if _, err := t.Ask("open %s 60000", topics[0]+"-ends"); err != nil {
		return err
	}
	var zeros []workload.Write
	for _, topic := range topics {
		for partition := range workload.Partitions {
			zeros = append(zeros, workload.Write{Topic: topic, Partition: partition})
		}
	}
	return commitWrites(t, zeros)
}

// readBy reads one of p's topics with the second process of the next client.
func (x *exactlyOnce) readBy(p *participant, read workload.Contents, topic string) error {
	i := slices.Index(x.participants, p)
	neighbour := x.participants[(i+1)%len(x.participants)]
	kills, _ := x.intensity() // the records grow with them, and so does the time for a copy that the reader follows
	text, err := neighbour.second.AskWithin(time.Duration(kills)*clientproc.AnswerTimeout, "read %s %d", topic, workload.Partitions)
	if err != nil {
		return err
	}
	return read.Add(topic, text)
}

// isExact returns a check that reads more topics, and compares everything read so far with the ledger.
func (x *exactlyOnce) isExact(names ...string) func(*harness.Check, *participant) error {
	return func(c *harness.Check, p *participant) error {
		for _, name := range names {
			if err := x.readBy(p, p.read, c.Topic(p.client+"-"+name)); err != nil {
				return err
			}
		}
		return p.ledger.Check(p.read)
	}
}

func (x *exactlyOnce) fences(c *harness.Check, p *participant) error {
	id, index := c.Topic(p.client+"-zombie"), workload.Write{Topic: c.Topic(p.client + "-odd"), Partition: 0}
	if _, err := p.first.Ask("open %s 60000", id); err != nil {
		return err
	}
	if err := p.leaveOpen(p.first, index); err != nil {
		return err
	}
	if _, err := p.second.Ask("open %s 60000", id); err != nil {
		return err
	}
	if err := p.transact(p.second, p.nextWrites(index)...); err != nil {
		return err
	}
	if _, err := p.first.Ask("commit"); !errors.Is(err, clientproc.ErrFenced) {
		return fmt.Errorf("commit of a producer whose id another has: got %w, want %w", err, clientproc.ErrFenced)
	}
	return nil
}

func (x *exactlyOnce) diesAndGoesOn(c *harness.Check, p *participant) error {
	id, index := c.Topic(p.client+"-killed"), workload.Write{Topic: c.Topic(p.client + "-odd"), Partition: 1}
	opensAndCommits := func() error {
		if _, err := p.second.Ask("open %s 60000", id); err != nil {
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
func (x *exactlyOnce) forgets(c *harness.Check, p *participant) error {
	id, index := c.Topic(p.client+"-forgotten"), workload.Write{Topic: c.Topic(p.client + "-odd"), Partition: 2}
	if _, err := p.first.Ask("open %s %d", id, forgottenMillis); err != nil {
		return err
	}
	if err := p.transact(p.first, p.nextWrites(index)...); err != nil {
		return err
	}
	if err := p.leaveOpen(p.first, index); err != nil {
		return err
	}
	return writeEndMarks(p.second, index.Topic)
}

// comesBack commits a transaction that has timed out, which must fail, and then a new one.
func (x *exactlyOnce) comesBack(c *harness.Check, p *participant) error {
	if _, err := p.first.Ask("commit"); !errors.Is(err, clientproc.ErrFenced) && !errors.Is(err, clientproc.ErrFailed) {
		return fmt.Errorf("commit of a transaction that has timed out: got %w, want an error", err)
	}
	if _, err := p.first.Ask("open %s 60000", c.Topic(p.client+"-forgotten")); err != nil {
		return err
	}
	return p.transact(p.first, p.nextWrites(workload.Write{Topic: c.Topic(p.client + "-odd")})...)
}

func (x *exactlyOnce) diesCopying(c *harness.Check, p *participant) error {
	name := c.Topic(p.client)
	if _, err := p.second.Ask("open %s-copying 60000", name); err != nil {
		return err
	}
	if _, err := p.second.Ask("copy %s-group %s-one %s-copy 5", name, name, name); err != nil {
		return err
	}
	return p.restart()
}

func (x *exactlyOnce) copiesTheRest(c *harness.Check, p *participant) error {
	name := c.Topic(p.client)
	if _, err := p.first.Ask("open %s-copying 60000", name); err != nil {
		return err
	}
	if err := p.first.Send("copy %s-group %s-one %s-copy 0", name, name, name); err != nil {
		return err
	}
	read := workload.Contents{}
	if err := x.readBy(p, read, name+"-copy"); err != nil {
		return fmt.Errorf("%w\n%s, which copies, has logged last:\n%s", err, p.client, p.first.LogTail())
	}
	if err := p.first.Send("stop"); err != nil {
		return err
	}
	if _, err := p.first.AwaitAnswer("copy"); err != nil {
		return err
	}
	for partition, numbers := range p.read[name+"-one"] {
		if err := p.ledger.Compare(read[name+"-copy"][partition], numbers); err != nil {
			return fmt.Errorf("partition %d: %w", partition, err)
		}
	}
	return nil
}
