package balancer

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// progressInterval is how often reassignments in progress are checked.
	progressInterval = time.Second
	// reportTimeout bounds the wait for the nodes' reports.
	reportTimeout = 10 * time.Second
	// throttleInterval is how often the throttle is sent again, since a node may have restarted.
	throttleInterval = 10 * time.Second
	// throttleTimeout bounds the wait for the nodes to acknowledge it.
	throttleTimeout = 2 * time.Second
)

// Options configure Run.
type Options struct {
	Node model.NodeID
	// Settings gives the balancer.* settings.
	Settings meta.ClusterSettings
	Quorum   *quorum.Quorum
	Network  membership.Network
	// Verdicts says which nodes are not fit to lead. They count as down, so nothing is balanced meanwhile. It may be nil.
	Verdicts func() controller.Verdicts
	// Report returns this node's own load.
	Report func() *balance.Report
	// Throttle applies the throttle to this node's own replication.
	Throttle func(*throttle.Paced)
	Logger   *slog.Logger
}

// balancer is the state of Run. It is reset whenever this node is not the active controller.
type balancer struct {
	o            *Options
	values       settings.BalancerValues
	planner      *balance.Balancer // nil while another node is the controller
	older, newer *balance.Survey
	nextSurvey   time.Time
	throttled    []throttle.Copy // as last sent to the nodes
	throttledAt  time.Time
	unacked      bool // a node has not acknowledged the last throttle
}

// Run balances the cluster whenever balancer.enable is set, until ctx ends. It begins anew when its settings change.
func Run(ctx context.Context, o Options) error {
	for ctx.Err() == nil {
		b := balancer{o: &o, values: o.Settings.In(o.Quorum.Image()).BalancerValues()}
		values := b.values
		unchanged, end := context.WithCancel(ctx)
		var running sync.WaitGroup
		if values.Enable {
			running.Go(func() { b.run(unchanged) })
		}
		if _, err := o.Quorum.Await(ctx, func(i *meta.Image) bool { return o.Settings.In(i).BalancerValues() != values }); err != nil {
			<-ctx.Done() // if the quorum has stopped, it says why
		}
		end()
		running.Wait()
	}
	return ctx.Err()
}

// run checks the cluster every interval, and more often while replicas move, until ctx ends.
func (b *balancer) run(ctx context.Context) {
	timer := time.NewTimer(b.values.Interval)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			timer.Reset(b.step(ctx))
		case <-ctx.Done():
			return
		}
	}
}

// step surveys the nodes if that is due, acts on balance.Balancer's decision, and returns the time until the next step.
func (b *balancer) step(ctx context.Context) time.Duration {
	if b.o.Quorum.Leader() != b.o.Node {
		*b = balancer{o: b.o, values: b.values}
		return b.values.Interval
	}
	if b.planner == nil {
		b.planner = balance.NewBalancer(b.values.BytesPerSecond, b.values.Interval)
	}
	surveyed := false
	if !time.Now().Before(b.nextSurvey) {
		b.nextSurvey = time.Now().Add(b.values.Interval)
		survey, err := b.survey(ctx)
		if err != nil {
			b.o.Logger.Info("Balancer waits", "reason", err)
		} else {
			b.older, b.newer, surveyed = b.newer, survey, true
		}
	}
	if b.newer != nil {
		now, c := time.Now(), controller.BalanceCluster(b.o.Quorum.Image())
		if b.o.Verdicts != nil {
			verdicts := b.o.Verdicts()
			for i := range c.Brokers {
				c.Brokers[i].Alive = c.Brokers[i].Alive && !verdicts.Unfit(c.Brokers[i].ID)
			}
		}
		c.Measure(b.older, b.newer)
		var d balance.Decision
		if surveyed {
			d = b.planner.Survey(now, c)
		} else if b.planner.Busy() {
			d = b.planner.Follow(now, c)
		}
		b.sendThrottle(ctx, c)
		b.execute(ctx, d)
	}
	if b.planner.Busy() {
		return progressInterval
	}
	return max(0, time.Until(b.nextSurvey))
}

// survey collects every node's report. It fails unless all nodes answer.
func (b *balancer) survey(ctx context.Context) (*balance.Survey, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	brokers := b.o.Quorum.Image().Brokers.WithoutControllers().Sorted()
	reports := make([]*balance.Report, len(brokers))
	g, ctx := errgroup.WithContext(ctx)
	for i, node := range brokers {
		if node.ID == b.o.Node {
			reports[i] = b.o.Report()
			continue
		}
		g.Go(func() error {
			answer, err := b.o.Network.Request(ctx, node.ID, membership.KindLoadReport, nil)
			if err == nil {
				err = json.Unmarshal(answer, &reports[i])
			}
			if err != nil {
				return fmt.Errorf("node %d does not report its disk usage: %w", node.ID, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	s := &balance.Survey{At: time.Now(), Reports: make(map[model.NodeID]*balance.Report, len(brokers))}
	for i, node := range brokers {
		s.Reports[node.ID] = reports[i]
	}
	return s, nil
}

// execute logs a decision and submits its commands. balance.Balancer notices later if one of them was lost.
func (b *balancer) execute(ctx context.Context, d balance.Decision) {
	log := b.o.Logger
	if d.Waits != "" {
		log.Info("Balancer waits", "reason", d.Waits)
	}
	for i := range d.Dropped {
		log.Info("Balancer drops a move: it was refused, or replaced by another reassignment",
			"partition", d.Dropped[i].Partition, "to", d.Dropped[i].To)
	}
	if d.Ended {
		log.Info("Balancer finds the cluster even")
	}
	if len(d.Planned) > 0 {
		plan := balance.Plan{Moves: d.Planned}
		log.Info("Balancer evens the cluster out", "partitions", len(d.Planned), "copies", printable.Bytes(plan.Bytes()))
	}
	for i := range d.Begin {
		m := &d.Begin[i]
		log.Info("Balancer moves a partition",
			"partition", m.Partition, "from", m.From, "to", m.To, "copies", printable.Bytes(m.Bytes), "reason", m.Reason)
	}
	for _, command := range controller.BalanceCommands(&d) { // not forwarded: another controller decides for itself
		if _, err := b.o.Quorum.Submit(ctx, command); err != nil && ctx.Err() == nil {
			log.Info("Balancer waits", "reason", err)
		}
	}
}

// sendThrottle sends the throttle for the moves to every node, since any of them may come to lead their
// partitions. It is called before the moves begin.
func (b *balancer) sendThrottle(ctx context.Context, c *balance.Cluster) {
	copies, produceRate := replicasToThrottle(b.planner.UnderWay(), c)
	changed := !slices.EqualFunc(copies, b.throttled, throttle.Copy.Equal)
	again := time.Since(b.throttledAt) >= throttleInterval && (len(copies) > 0 || b.unacked)
	if !changed && !again {
		return
	}
	b.throttled, b.throttledAt = copies, time.Now()
	// The producers' throughput is added, or else a new replica might never catch up.
	paced := &throttle.Paced{BytesPerSecond: b.values.BytesPerSecond + produceRate, Copies: copies}
	body, err := json.Marshal(paced)
	if err != nil {
		panic("balancer: BUG: " + err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, throttleTimeout)
	defer cancel()
	var g errgroup.Group
	for _, node := range b.o.Quorum.Image().Brokers.Sorted() {
		if node.ID == b.o.Node {
			b.o.Throttle(paced)
			continue
		}
		g.Go(func() error {
			_, err := b.o.Network.Request(ctx, node.ID, membership.KindThrottle, body)
			if err != nil && changed {
				b.o.Logger.Info("Balancer cannot send the throttle to a node: its partitions are replicated unthrottled",
					"broker", node.ID, "error", err)
			}
			return err
		})
	}
	b.unacked = g.Wait() != nil
}

// replicasToThrottle returns the new replicas of the unfinished moves, in the order of the partitions, and the
// bytes per second that are produced to those partitions.
func replicasToThrottle(moves []balance.Move, c *balance.Cluster) (copies []throttle.Copy, produceRate int64) {
	by := make(map[model.TopicPartition]*balance.Move, len(moves))
	for i := range moves {
		by[moves[i].Partition] = &moves[i]
	}
	for i := range c.Partitions {
		p := &c.Partitions[i]
		m := by[p.Name]
		if m == nil || !p.Moving && m.IsDone(p.Replicas) {
			continue
		}
		if to := m.Targets(); len(to) > 0 {
			produceRate += p.In
			copies = append(copies, throttle.Copy{Topic: p.Name.Topic, Partition: p.Name.Partition, To: to})
		}
	}
	return copies, produceRate
}

// HandleThrottle serves membership.KindThrottle: it passes the active controller's throttle to apply.
func HandleThrottle(body []byte, apply func(*throttle.Paced)) error {
	p := new(throttle.Paced)
	if err := json.Unmarshal(body, p); err != nil {
		return err
	}
	if p.BytesPerSecond <= 0 {
		return fmt.Errorf("invalid throttle of %d bytes a second", p.BytesPerSecond)
	}
	apply(p)
	return nil
}
