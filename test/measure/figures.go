package measure

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/process"
	"github.com/chronik/chronik/test/measure/crowd"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	// figuresTopic has one partition. It is created automatically by the first metadata request.
	figuresTopic = "figures"
	// committers is the number of concurrent clients. Each commits synchronously for its own group.
	committers = 64

	// The work before the idle period. It is enough to use buffers and indexes.
	workBatches = 200
	workRecords = 100
	workBytes   = 1000
)

// figures measures the basic figures of one node and of three. It sends single requests on bare connections, because a
// client library's handshakes, backoff and background requests would be a large part of these figures.
type figures struct {
	series
	idle, commitFor time.Duration
	connections     int
}

func figuresFlags(set *flag.FlagSet) measurement {
	f := &figures{}
	f.addFlags(set)
	set.DurationVar(&f.idle, "idle", 10*time.Second, "how long idle nodes are watched")
	set.DurationVar(&f.commitFor, "commits", 5*time.Second, "how long offsets are committed for")
	set.IntVar(&f.connections, "connections", 10_000, "idle connections")
	return f
}

func (f *figures) Check() error {
	if f.runs < 1 || f.connections < 1 {
		return errors.New("-runs and -connections must be at least 1")
	}
	return nil
}

func (f *figures) Run(ctx context.Context, env *harness.Env) error {
	return f.repeat(ctx, env, "One node and three", f.singleStart, f.singleIdle, f.idleConnections, f.commits, f.threeNodes)
}

// singleStart measures the time from exec on an empty directory to the first acknowledged record.
func (f *figures) singleStart(ctx context.Context) error {
	batch := client.Batch(1, 100)
	return f.env.WithSingle(ctx, nil, func(s *harness.Single, conn net.Conn) error {
		f.addTime("exec to the first connection", time.Since(s.Began), "")
		if _, err := client.Locate(conn, figuresTopic); err != nil {
			return err
		}
		if err := client.Produce(conn, figuresTopic, batch); err != nil {
			return err
		}
		f.addTime("exec to the first acknowledged record", time.Since(s.Began), "acks=-1, its topic made on the way")
		return nil
	})
}

func (f *figures) singleIdle(ctx context.Context) error {
	return f.env.WithSingle(ctx, nil, func(s *harness.Single, conn net.Conn) error {
		if _, err := client.Locate(conn, figuresTopic); err != nil {
			return err
		}
		return f.idleUsage(ctx, s.Cluster, "", func(batch []byte) error { return client.Produce(conn, figuresTopic, batch) })
	})
}

// idleUsage measures the memory and CPU time of nodes that are idle after some work, with their client still connected.
// prefix begins the name of each figure.
func (f *figures) idleUsage(ctx context.Context, c *harness.Cluster, prefix string, produce func(batch []byte) error) error {
	if err := f.addResident(prefix+"resident per node, before any work", c, ""); err != nil {
		return err
	}
	batch := client.Batch(workRecords, workBytes)
	for range workBatches {
		if err := produce(batch); err != nil {
			return err
		}
	}
	if err := retry.Sleep(ctx, time.Second); err != nil { // for background work to finish
		return err
	}
	before, beforeErr := contextSwitches(c)
	used, err := c.Idle(ctx, f.idle)
	after, afterErr := contextSwitches(c)
	if err := cmp.Or(beforeErr, err, afterErr); err != nil {
		return err
	}
	worked := fmt.Sprintf("after %d MB in %d batches", workBatches*workRecords*workBytes/1_000_000, workBatches)
	for _, cpu := range used.NodeCPU {
		f.add(fmt.Sprintf("%sCPU per node in %s, idle, ms", prefix, f.idle), stats.Milliseconds(cpu), worked)
	}
	if len(c.Nodes) > 1 {
		f.add(fmt.Sprintf("%sCPU of all in %s, idle, ms", prefix, f.idle), stats.Milliseconds(used.CPU), worked)
		f.add(prefix+"voluntary context switches of all, idle, per s", (after-before)/used.Took.Seconds(), worked)
	}
	return f.addResident(prefix+"resident per node, idle", c, worked)
}

// contextSwitches returns the voluntary context switches of all nodes so far.
func contextSwitches(c *harness.Cluster) (sum float64, _ error) {
	for _, n := range c.Nodes {
		count, err := process.Waits(n.PID())
		if err != nil {
			return 0, err
		}
		sum += count
	}
	return sum, nil
}

// idleConnections measures the resident memory per idle connection. Each has sent one request, as a real client's would.
func (f *figures) idleConnections(ctx context.Context) error {
	return f.env.WithSingle(ctx, nil, func(s *harness.Single, first net.Conn) error {
		// The first connection is not counted, because its request allocates shared state.
		if _, err := client.Ask[*kmsg.ApiVersionsResponse](first, kmsg.NewPtrApiVersionsRequest()); err != nil {
			return err
		}
		var idle crowd.Crowd
		defer idle.Close()
		each, err := idle.JoinMany(ctx, s.Node, f.connections)
		if err == nil {
			f.add("resident per connection, B", each, fmt.Sprintf("%d idle connections, after one request each", f.connections))
		}
		return err
	})
}

// commits measures the throughput of OffsetCommit, which is acknowledged after the fsync.
func (f *figures) commits(ctx context.Context) error {
	return f.env.WithSingle(ctx, nil, func(s *harness.Single, conn net.Conn) error {
		_, err := client.Locate(conn, figuresTopic)
		if err := errors.Join(err, awaitCoordinator(conn)); err != nil {
			return err
		}
		var total atomic.Int64
		var running errgroup.Group
		began := time.Now()
		for i := range committers {
			running.Go(func() error {
				count, err := f.commit(ctx, s, groupName(i))
				total.Add(count)
				return err
			})
		}
		if err := running.Wait(); err != nil {
			return err
		}
		f.add("OffsetCommit, acknowledged, per s", float64(total.Load())/time.Since(began).Seconds(),
			fmt.Sprintf("%d groups, one partition and one commit in flight each, for %s", committers, f.commitFor))
		return nil
	})
}

// awaitCoordinator waits until the offsets topic exists and the group has a coordinator.
func awaitCoordinator(conn net.Conn) error {
	for began := time.Now(); time.Since(began) < harness.StartTimeout; {
		r := kmsg.NewPtrFindCoordinatorRequest()
		r.Version = 3
		r.CoordinatorKey = groupName(0)
		resp, err := client.Ask[*kmsg.FindCoordinatorResponse](conn, r)
		if err != nil || resp.ErrorCode == 0 {
			return err
		}
	}
	return errors.New("no coordinator")
}

func groupName(i int) string { return fmt.Sprint("figures-", i) }

// commit commits one offset after the other for a group, and returns how many commits were acknowledged.
func (f *figures) commit(ctx context.Context, s *harness.Single, group string) (count int64, err error) {
	conn, err := s.Dial(ctx, s.Node.Addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Version = 8
	r.Group = group
	r.Generation = -1
	t := kmsg.NewOffsetCommitRequestTopic()
	t.Topic = figuresTopic
	t.Partitions = append(t.Partitions, kmsg.NewOffsetCommitRequestTopicPartition())
	r.Topics = append(r.Topics, t)
	for began := time.Now(); time.Since(began) < f.commitFor && ctx.Err() == nil; {
		r.Topics[0].Partitions[0].Offset = count
		resp, err := client.Ask[*kmsg.OffsetCommitResponse](conn, r)
		if err != nil {
			return count, err
		}
		switch err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); {
		case err == nil:
			count++
		case !kerr.IsRetriable(err):
			return count, err
		}
	}
	return count, nil
}

// threeNodes measures their start, their idle cost and a failover. The first and the last are those of chronik-bench compare.
func (f *figures) threeNodes(ctx context.Context) error {
	prepared, err := cluster.Chronik(f.env.Server)
	if err != nil {
		return err
	}
	return f.env.Manage(ctx, prepared, func(c *harness.Cluster) error {
		began := time.Now()
		took, err := c.Measured.Start(ctx)
		if err != nil {
			return err
		}
		f.addTime("3 nodes: exec to the first acknowledged record", took, "acks=-1, its topic made on the way, on three replicas")
		ready, err := awaitAllReady(ctx, c)
		if err != nil {
			return err
		}
		f.addTime("3 nodes: exec to all of them ready", ready.Sub(began), "")
		route := &client.Route{Addrs: c.Addrs(), Topic: figuresTopic, TryMax: harness.StartTimeout}
		defer route.Close()
		if err := f.idleUsage(ctx, c, "3 nodes: ", func(batch []byte) error { return route.Produce(ctx, batch) }); err != nil {
			return err
		}
		gap, err := c.Measured.KillLeader(ctx)
		if err == nil {
			f.addTime("3 nodes: kill -9 of a leader, the longest gap", gap, "acks=-1, one client, one record at a time")
		}
		return err
	})
}

// awaitAllReady waits until all nodes are ready, and returns the time at which the last one logged that.
func awaitAllReady(ctx context.Context, c *harness.Cluster) (last time.Time, _ error) {
	ctx, cancel := context.WithTimeout(ctx, harness.StartTimeout)
	defer cancel()
	for _, n := range c.Nodes {
		at, _, err := harness.AwaitReady(ctx, n, 0)
		if err != nil {
			return last, err
		}
		if at.After(last) {
			last = at
		}
	}
	return last, nil
}
