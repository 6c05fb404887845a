package failover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

// trialTimeout bounds one trial. It exceeds the Java client's delivery timeout of two minutes.
const trialTimeout = 3 * time.Minute

// trial is one fault, with its own topic in which each client has a partition.
type trial struct {
	*run
	kind      *kind
	topic     string
	clients   []client
	histories []*verify.History // by client
	created   []string          // topics, by client
	order     []int             // the node ids in the order of the topic's replicas
}

// partitions returns the topic's number of partitions. Clients write to the first ones.
func (t *trial) partitions() int { return max(t.kind.partitions, len(t.clients)) }

// replicas returns the topic's replication factor.
func (t *trial) replicas() int {
	if t.kind.replicas > 0 {
		return t.kind.replicas
	}
	return cluster.Size
}

// runTrial runs one trial, and adds its results to the table.
func (r *run) runTrial(ctx context.Context, k *kind, number int) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	t := &trial{run: r, kind: k, topic: fmt.Sprintf("%s-%d", strings.ReplaceAll(k.name, " ", "-"), number)}
	for _, c := range r.clients {
		if !c.shortTimeout || k.silent {
			t.clients = append(t.clients, c.client)
			t.histories = append(t.histories, &verify.History{})
		}
	}
	node, err := t.place(ctx)
	if err != nil {
		return fmt.Errorf("place the leader: %w", err)
	}
	for i, c := range t.clients {
		if err := c.produce(ctx, verify.Partition{Topic: t.topic, Index: int32(i)}, t.histories[i]); err != nil {
			return err
		}
	}
	if err := errors.Join(t.awaitAcks(ctx), t.awaitRefreshable(ctx)); err != nil {
		return fmt.Errorf("before the fault: %w", err)
	}
	m, err := t.measure(ctx, node)
	if err != nil {
		return fmt.Errorf("%s, fault on node %d at %s: %w", t.topic, node.ID, clock(m.injected), err)
	}
	for _, c := range t.clients {
		if err := c.stop(ctx); err != nil {
			return err
		}
	}
	r.done = append(r.done, t)
	t.report(node, m)
	return nil
}

// place creates the topic with the leader that the kind requires, and returns the node to inject the fault into.
func (t *trial) place(ctx context.Context) (*cluster.Node, error) {
	controller, err := t.cluster.View.AwaitController(ctx, t.cluster.IDs()...)
	if err != nil {
		return nil, err
	}
	order := t.cluster.IDs()
	rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if t.kind.controls && t.kind.leads {
		order = append([]int{controller}, slices.DeleteFunc(order, func(id int) bool { return id == controller })...)
	} else if order[0] == controller {
		order[0], order[1] = order[1], order[0]
	}
	t.order = order
	topic := harness.Topic{
		Name: t.topic, Partitions: t.partitions(), Replicas: order[:t.replicas()],
		Configs: map[string]string{"min.insync.replicas": "2"},
	}
	if err := t.cluster.CreateTopic(ctx, topic); err != nil {
		return nil, err
	}
	if t.kind.reordered { // changes only the preferred replica: no data moves, and the leader stays
		other := append([]int{order[1], order[0]}, order[2:t.replicas()]...)
		if err := t.cluster.Reassign(ctx, t.topic, t.partitions(), other); err != nil {
			return nil, err
		}
	}
	_, err = t.cluster.View.AwaitTopic(ctx, t.topic, t.cluster.IDs(), cluster.LedBy(order[0]))
	if t.kind.leads {
		return t.cluster.Node(order[0]), err
	}
	return t.cluster.Node(controller), err
}

// awaitRefreshable waits until every client may refresh its metadata without delay.
func (t *trial) awaitRefreshable(ctx context.Context) error {
	for {
		var last time.Time
		for _, c := range t.clients {
			if s := c.nextRefresh(); s.After(last) {
				last = s
			}
		}
		left := time.Until(last)
		if left < 0 {
			return nil
		}
		// The margin covers a refresh right at the end of the wait.
		const margin = 300 * time.Millisecond
		if err := retry.Sleep(ctx, left+margin); err != nil {
			return err
		}
	}
}

// times are the timings of a trial.
type times struct {
	injected time.Time
	inSync   time.Duration   // from the healing until all replicas are in the ISR
	writes   []time.Duration // until a topic was created, by client
}

// measure injects the fault, waits until the clients continue, heals the fault, and waits until the ISR is full again.
func (t *trial) measure(ctx context.Context, node *cluster.Node) (times, error) {
	m := times{injected: time.Now(), writes: make([]time.Duration, len(t.clients))}
	if err := t.kind.inject(ctx, t, node); err != nil {
		return m, err
	}
	g, gctx := errgroup.WithContext(ctx)
	if t.kind.writes {
		for i, c := range t.clients {
			topic := fmt.Sprintf("%s-write-%d", t.topic, i)
			t.created = append(t.created, topic)
			g.Go(func() error {
				err := c.createTopic(gctx, topic)
				m.writes[i] = time.Since(m.injected)
				return err
			})
		}
	}
	if !t.kind.silent {
		if err := t.awaitAcks(ctx); err != nil {
			return m, err
		}
	}
	if err := g.Wait(); err != nil {
		return m, fmt.Errorf("create a topic: %w", err)
	}
	if err := t.kind.heal(ctx, t.run, m.injected, node); err != nil {
		return m, err
	}
	healed := time.Now()
	if err := node.AwaitListening(ctx); err != nil {
		return m, err
	}
	if _, err := t.cluster.View.AwaitTopic(ctx, t.topic, t.cluster.IDs(), cluster.FullISR); err != nil {
		return m, err
	}
	m.inSync = time.Since(healed)
	return m, t.awaitAcks(ctx)
}

// awaitAcks returns when every client has steadyAcks more records acknowledged.
func (t *trial) awaitAcks(ctx context.Context) error {
	var want []int
	for _, h := range t.histories {
		want = append(want, len(h.Acks())+steadyAcks)
	}
	for i, h := range t.histories {
		if err := h.Await(ctx, want[i]); err != nil {
			return fmt.Errorf("%s: %w", t.clients[i].name(), err)
		}
	}
	return nil
}

// verifyTopic compares a finished trial's topic with the acknowledgements. It deletes the trial's topics if no record
// has failed, or is lost, duplicated or out of order.
func (t *trial) verifyTopic(ctx context.Context) error {
	contents, err := verify.ReadContents(ctx, t.cluster.Connection().Kafka(), t.topic)
	if err != nil {
		return err
	}
	t.read += contents.Records
	err = contents.CheckOrder()
	for _, h := range t.histories {
		t.acknowledged += len(h.Acks())
		err = errors.Join(err, contents.CheckAcknowledged(h.Acks()), h.Err())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", t.topic, err)
	}
	deleted, err := t.cluster.Admin.DeleteTopics(ctx, append(t.created, t.topic)...)
	if err := errors.Join(err, deleted.Error()); err != nil {
		return fmt.Errorf("delete the verified topic %s: %w", t.topic, err)
	}
	return nil
}
