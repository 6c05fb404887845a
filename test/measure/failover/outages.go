package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/nodes"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	// awayLength is how long the controllers are away, except in the first outage. It is twice Kafka's session of 9 s.
	awayLength = 18 * time.Second
	// killAfter is when a broker is killed after the controllers have gone. By then chronik's brokers have noticed that.
	killAfter = 3 * time.Second
	// aftermath is how long clients are watched after an outage. A new controller may fence a broker within its first session.
	aftermath = 12 * time.Second
)

// Outages is the command line of the scenario in which dedicated controllers go away.
type Outages struct {
	Target  string
	Stopped time.Duration
	Trials  int
}

// Check validates the options.
func (o Outages) Check() error {
	switch {
	case !slices.Contains([]string{"chronik", "kafka", "both"}, o.Target):
		return fmt.Errorf("-target %s: chronik, kafka or both", o.Target)
	case o.Trials < 1 || o.Stopped <= 0:
		return errors.New("-trials must be at least 1, and -stopped above 0")
	}
	return nil
}

// outage is a row of the table. Its function returns once all nodes listen again. replicas has the leader first.
type outage struct {
	name string
	run  func(ctx context.Context, c *harness.Cluster, replicas []int) error
}

func (o Outages) outages() []outage {
	killing := func(replica int) func(context.Context, *harness.Cluster, []int) error {
		return func(ctx context.Context, c *harness.Cluster, replicas []int) error {
			victim := c.Node(replicas[replica])
			return errors.Join(stopAll(c.Controllers), retry.Sleep(ctx, killAfter), victim.Kill(), retry.Sleep(ctx, awayLength-killAfter),
				c.Start(ctx, append(c.ControllerIDs(), victim.ID)...))
		}
	}
	return []outage{
		{"nothing", func(context.Context, *harness.Cluster, []int) error { return nil }},
		{fmt.Sprintf("controllers stopped for %.0f s", o.Stopped.Seconds()), func(ctx context.Context, c *harness.Cluster, _ []int) error {
			return errors.Join(stopAll(c.Controllers), retry.Sleep(ctx, o.Stopped), c.Start(ctx, c.ControllerIDs()...))
		}},
		{"controllers restarted together", func(ctx context.Context, c *harness.Cluster, _ []int) error {
			return errors.Join(stopAll(c.Controllers), c.Start(ctx, c.ControllerIDs()...))
		}},
		{fmt.Sprintf("controllers cut off for %.0f s", awayLength.Seconds()), func(ctx context.Context, c *harness.Cluster, _ []int) error {
			heal, err := c.CutOff(c.ControllerIDs()...)
			if err != nil {
				return err
			}
			return errors.Join(retry.Sleep(ctx, awayLength), heal())
		}},
		{fmt.Sprintf("a follower killed %.0f s before they return", (awayLength - killAfter).Seconds()), killing(1)},
		{fmt.Sprintf("the leader killed %.0f s before they return", (awayLength - killAfter).Seconds()), killing(0)},
	}
}

// stopAll stops nodes gracefully, all at once.
func stopAll(some []*cluster.Node) (err error) {
	for _, n := range some {
		err = errors.Join(err, n.Interrupt())
	}
	for _, n := range some {
		err = errors.Join(err, n.AwaitExit())
	}
	return err
}

// Run takes each system through all outages, and prints the results, even if the run fails midway.
func (o Outages) Run(ctx context.Context, env *harness.Env) error {
	r := &outageRun{Outages: o, env: env, results: table.New("Outages of dedicated controllers")}
	defer func() {
		r.results.Notef("The longest pause from the outage's beginning until %.0f s after all replicas are in sync again. Trials: %d",
			aftermath.Seconds(), o.Trials)
		r.results.Notef("%d records acknowledged, %d read back and compared", r.acknowledged, r.read)
		r.results.Print(env.Out)
	}()
	if o.Target != "kafka" {
		err := r.measure(ctx, "chronik", func(s cluster.Spec) (*cluster.Node, error) { return cluster.ChronikNode(env.Server, s), nil })
		if err != nil || o.Target == "chronik" {
			return err
		}
	}
	tools, _, err := env.InstallKafka(ctx)
	if err != nil {
		return err
	}
	return r.measure(ctx, "Kafka", func(s cluster.Spec) (*cluster.Node, error) {
		// These JVMs start soonest, which counts for more here than their throughput.
		n, err := cluster.KafkaNode(kafka.JVM(tools.Java("512m")), s, s.DataDir+"-config")
		if err != nil {
			return nil, err
		}
		return n, n.Format(ctx)
	})
}

// outageRun has what was found so far.
type outageRun struct {
	Outages
	env                *harness.Env
	results            *table.Table
	acknowledged, read int // records
}

// measure runs all trials on one system.
func (r *outageRun) measure(ctx context.Context, system string, prepare func(cluster.Spec) (*cluster.Node, error)) error {
	return r.env.WithDedicated(ctx, prepare, func(c *harness.Cluster) error {
		if err := c.AwaitBrokers(ctx); err != nil {
			return err
		}
		for trial := range r.Trials {
			for i, o := range r.outages() {
				producer, consumer, err := r.watch(ctx, c, o, fmt.Sprintf("outage-%d-%d", trial, i))
				if err != nil {
					return fmt.Errorf("%s, %s: %w", system, o.name, err)
				}
				r.env.Logf("%s, %s: producer %d ms, consumer %d ms", system, o.name, producer.Milliseconds(), consumer.Milliseconds())
				r.results.Row(o.name).Add(system+": producer, ms", stats.Milliseconds(producer)).
					Add(system+": consumer, ms", stats.Milliseconds(consumer))
			}
		}
		return nil
	})
}

// watch takes a new producer and a new consumer through an outage, reads their topic back, and returns their longest pauses.
func (r *outageRun) watch(ctx context.Context, c *harness.Cluster, o outage, topic string) (producer, consumer time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.Stopped+trialTimeout)
	defer cancel()
	replicas, err := placeAtCoordinator(ctx, c, topic)
	if err != nil {
		return 0, 0, err
	}
	sender, err := newFranzClient(c.Addrs())
	if err != nil {
		return 0, 0, err
	}
	defer sender.close()
	var acks, deliveries verify.History
	reader, err := c.NewClient(kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
	if err != nil {
		return 0, 0, err
	}
	defer reader.Close()
	go consume(ctx, reader, &deliveries)
	var began time.Time
	err = harness.Steps(ctx,
		func(ctx context.Context) error { return sender.produce(ctx, verify.Partition{Topic: topic}, &acks) },
		func(ctx context.Context) error { return deliveries.Await(ctx, steadyAcks) },
		func(ctx context.Context) error { return retry.Sleep(ctx, time.Until(sender.nextRefresh())) },
		func(ctx context.Context) error { began = time.Now(); return o.run(ctx, c, replicas) },
		func(ctx context.Context) error {
			_, err := c.View.AwaitTopic(ctx, topic, c.IDs(), cluster.FullISR)
			return errors.Join(err, retry.Sleep(ctx, aftermath))
		},
		sender.stop,
		func(ctx context.Context) error { return deliveries.Await(ctx, len(acks.Acks())) })
	if err != nil {
		return 0, 0, err
	}
	contents, err := verify.ReadContents(ctx, c.Connection().Kafka(), topic)
	if err != nil {
		return 0, 0, err
	}
	r.acknowledged, r.read = r.acknowledged+len(acks.Acks()), r.read+contents.Records
	return longestGap(&acks, began), longestGap(&deliveries, began),
		errors.Join(contents.CheckOrder(), contents.CheckAcknowledged(acks.Acks()), acks.Err(), deliveries.Err())
}

// placeAtCoordinator creates a topic whose leader coordinates the group of the same name, so that a follower's death spares the group.
// It returns the replicas.
func placeAtCoordinator(ctx context.Context, c *harness.Cluster, name string) ([]int, error) {
	var replicas []int
	err := cluster.Await(ctx, time.Minute, 100*time.Millisecond, func(ctx context.Context) error {
		fresh, err := newFranzClient(c.Addrs()) // c.Admin may have connections to nodes that have been killed since
		if err != nil {
			return err
		}
		defer fresh.close()
		found := fresh.admin.FindGroupCoordinators(ctx, name)[name]
		first := int(found.NodeID)
		replicas = append([]int{first}, slices.DeleteFunc(c.IDs(), func(id int) bool { return id == first })...)
		return found.Err
	})
	if err != nil {
		return nil, fmt.Errorf("find the coordinator: %w", err)
	}
	topic := harness.Topic{Name: name, Partitions: 1, Replicas: replicas, Configs: map[string]string{"min.insync.replicas": "2"}}
	return replicas, c.CreateTopic(ctx, topic)
}

// consume notes when each offset is first delivered, until the client is closed. A skipped offset is a failure.
func consume(ctx context.Context, reader *kgo.Client, deliveries *verify.History) {
	for next := int64(0); ctx.Err() == nil; {
		fetches := reader.PollFetches(ctx)
		if fetches.IsClientClosed() {
			return
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset > next {
				deliveries.Fail(fmt.Errorf("the consumer has skipped from offset %d to %d", next, r.Offset))
			}
			if r.Offset >= next {
				deliveries.Acknowledge(verify.Ack{Offset: r.Offset, At: time.Now()})
				next = r.Offset + 1
			}
		})
	}
}

// longestGap returns the longest time between two entries of a history that ends after a moment.
func longestGap(h *verify.History, since time.Time) time.Duration {
	var times []time.Time
	for _, a := range h.Acks() {
		times = append(times, a.At)
	}
	return nodes.LongestGap(times, since)
}
