package matrix

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

const (
	// patience is how long a client may make no progress before it is stuck. It is twice the longest wait that a library has
	// by default, the session of 45 s that a lost member keeps.
	patience = 90 * time.Second
	// restAfter is when clients stop sending while they only wait for another one, which leaves the cores to other events.
	restAfter    = time.Second
	pollInterval = 200 * time.Millisecond
)

// trial is one event on one system. Its methods end it if the nodes do not do what the event needs. They record what clients
// do wrong, and go on with the others.
type trial struct {
	*options
	*checks.Check
	*site // the one that the clients use
	ctx   context.Context
	setup
	dir   string // for the logs
	steps io.Writer

	replicas [][]int32
	sites    []*site
	clients  []*client
}

// try takes subjects through an event. It returns their results by id, or nil if the event could not be brought about.
func (o *options) try(ctx context.Context, set setup, subjects []subject) (results map[string]*result) {
	e := set.event
	t := &trial{options: o, ctx: ctx, setup: set, dir: set.dir(o.logs), replicas: e.replicas}
	if t.replicas == nil {
		t.replicas = [][]int32{{1, 2, 3}, {2, 3, 1}}
	}
	suite := checks.Suite{Ctx: ctx, Name: set.system(), Report: o.report}
	suite.Check(e.name+" takes place", func(c *checks.Check) {
		t.Check = c
		t.NoError(errors.Join(os.RemoveAll(t.dir), os.MkdirAll(t.dir, 0o755)))
		steps, err := os.Create(filepath.Join(t.dir, "steps.log"))
		t.NoError(err)
		defer steps.Close()
		t.steps = steps
		defer t.close()
		for _, s := range subjects {
			t.clients = append(t.clients, &client{subject: s, logPath: filepath.Join(t.dir, s.id()+".log"),
				deliveries: map[record]int{}, transactional: e.transactions, stop: func() {}})
		}
		t.site = t.newSite(e.settings(t)...)
		t.createTopics()
		t.placeCoordinator()
		t.startClients()
		e.run(t)
		results = t.finish()
	})
	return results
}

func (t *trial) close() {
	t.killClients()
	for i, s := range t.sites {
		if err := s.close(filepath.Join(t.dir, fmt.Sprint("site", i+1))); err != nil {
			t.report.Add(checks.Result{Suite: t.event.name, Check: "no node has crashed", Err: err})
		}
	}
}

// note adds a line to the event's log.
func (t *trial) note(format string, args ...any) {
	fmt.Fprintln(t.steps, time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// await retries a step of the driver until it succeeds.
func (t *trial) await(try func(context.Context) error) {
	t.NoError(cluster.Await(t.ctx, 2*harness.SettleTimeout, pollInterval, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, harness.StartTimeout)
		defer cancel()
		return try(ctx)
	}))
}

// pass lets the clients run for a while.
func (t *trial) pass(d time.Duration) { t.NoError(retry.Sleep(t.ctx, d)) }

func (t *trial) topics() (names []string) {
	for _, c := range t.clients {
		names = append(names, c.id())
	}
	return names
}

// each runs a function for each client, with its lock.
func (t *trial) each(f func(*client)) {
	for _, c := range t.clients {
		c.locked(func() { f(c) })
	}
}

// expect waits until something holds of each client, and gives a fault to those of which it never does. It does not wait
// for clients that have that fault already, or have ended.
func (t *trial) expect(kind faultKind, what string, holds func(*client) bool) {
	waits := func(c *client) bool { return !c.has(kind, gaveUp, crashed) && !holds(c) }
	defer t.each(func(c *client) { c.rests = false })
	for began, waiting := time.Now(), true; waiting; {
		waiting = false
		waited := time.Since(began)
		t.each(func(c *client) {
			switch {
			case !waits(c):
				c.rests = waited > restAfter
			case waited > patience:
				c.add(kind, "it does not "+what)
			default:
				waiting = true
			}
		})
		if waiting {
			t.pass(pollInterval)
		}
	}
	t.note("clients %s", what)
}

// startClients starts the programs, which neither send nor consume yet.
func (t *trial) startClients() {
	for _, c := range t.clients {
		args := []string{strings.Join(t.bootstrap, ",")}
		if c.idempotent {
			args = append(args, "idempotent=true")
		}
		if c.transactional {
			args = append(args, "transactional="+c.id(), "isolation=read_committed")
		}
		t.NoError(c.start(t.ctx, append(args, t.event.arguments(c)...)))
	}
	t.await(func(context.Context) (err error) {
		t.each(func(c *client) {
			err = errors.Join(err, harness.ErrorUnless(c.ready || c.has(crashed), "%s is not ready", c.id()))
		})
		return err
	})
	t.note("clients are ready")
}

func (t *trial) killClients() {
	for _, c := range t.clients {
		c.stop()
		c.locked(func() {
			for i, s := range c.sends {
				if s.outcome == unanswered {
					c.sends[i].outcome = failed
				}
			}
		})
	}
}

// send sets what the clients send from now on. A load without partitions has all of them.
func (t *trial) send(l load) {
	if l.partitions == nil {
		for p := range t.replicas {
			l.partitions = append(l.partitions, p)
		}
	}
	t.each(func(c *client) { c.load = l })
}

// drain stops the sending, and expects an answer to each send.
func (t *trial) drain() {
	t.each(func(c *client) { c.load = load{} })
	t.expect(producerStuck, "answer all sends", func(c *client) bool { return c.count(0, unanswered) == 0 && !c.inTransaction })
}

// consume starts each client's consumer, in its group.
func (t *trial) consume() {
	t.each(func(c *client) {
		c.consuming = true
		c.tell("consume %s %s", c.id(), c.id())
	})
}

// leave closes the consumers.
func (t *trial) leave() {
	t.each(func(c *client) { c.tell("leave") })
	t.expect(consumerStuck, "close", func(c *client) bool { return !c.consuming })
}

// begin starts the producers and then the consumers, and waits until records flow. kafka-python 3 breaks if both start at once in one
// process, with any broker.
func (t *trial) begin() {
	t.send(load{})
	t.flow("before the consumers start")
	t.consume()
	t.flow("at the start")
}

// flow expects that each partition of the load takes a new record, and that consumers deliver one.
func (t *trial) flow(when string) {
	first := map[*client]int{}
	t.each(func(c *client) { first[c] = len(c.sends) })
	everywhere := func(c *client, holds func(value int) bool) bool {
		missing := slices.Clone(c.partitions)
		for value := first[c]; value < len(c.sends); value++ {
			if holds(value) {
				missing = slices.DeleteFunc(missing, func(p int) bool { return p == c.sends[value].partition })
			}
		}
		return len(missing) == 0
	}
	t.expect(producerStuck, "acknowledge new records "+when, func(c *client) bool {
		return everywhere(c, func(value int) bool { return c.sends[value].outcome == acked })
	})
	t.expect(consumerStuck, "deliver new records "+when, func(c *client) bool {
		delivered := c.delivered()
		return !c.consuming || c.has(producerStuck) || everywhere(c, func(value int) bool { return delivered[value] })
	})
}

// flowMeanwhile is flow while a fault lasts. A client that is stuck now gets a fault of another kind, so that it must still recover later.
func (t *trial) flowMeanwhile(when string) {
	earlier := map[*client]int{}
	t.each(func(c *client) { earlier[c] = len(c.faults) })
	t.flow(when)
	t.each(func(c *client) {
		for i := earlier[c]; i < len(c.faults); i++ {
			if kind, stuck := map[faultKind]faultKind{producerStuck: producerWaits, consumerStuck: consumerWaits}[c.faults[i].Kind]; stuck {
				c.faults[i].Kind = kind
			}
		}
	})
}

// catchUp stops the sending, and expects the consumers to reach the end of the logs, which it returns.
func (t *trial) catchUp() map[*client][]record {
	t.drain()
	if t.event.transactions {
		t.awaitNoOpenTransaction()
	}
	logs := map[*client][]record{}
	for _, c := range t.clients {
		logs[c] = t.readLog(c.id())
	}
	t.expect(consumerStuck, "reach the end", func(c *client) bool { return c.reachedEnd(logs[c]) })
	return logs
}

// awaitNoOpenTransaction waits until all transactions have their markers.
func (t *trial) awaitNoOpenTransaction() {
	t.await(func(context.Context) error {
		stable, ends := t.offsets(t.Admin.ListCommittedOffsets), t.offsets(t.Admin.ListEndOffsets)
		for topic, partitions := range ends {
			for p, end := range partitions {
				if stable[topic][p].Offset < end.Offset {
					return fmt.Errorf("%s has an open transaction", topic)
				}
			}
		}
		return nil
	})
}

// finish makes the checks that all events have.
func (t *trial) finish() map[string]*result {
	t.send(load{})
	t.flow("after the event")
	logs := t.catchUp()
	t.pass(2 * time.Second) // a consumer that loops at the end shows it
	t.killClients()
	results := map[string]*result{}
	t.each(func(c *client) {
		results[c.id()] = &result{Faults: c.judge(logs[c]), FailedSends: c.failedInHandovers()}
		t.note("%s: %d acknowledged, %d failed, %d in the log, %d delivered: %v", c.id(), c.count(0, acked), c.count(0, failed),
			len(logs[c]), len(c.deliveries), results[c.id()])
	})
	return results
}
