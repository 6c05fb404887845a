package catchup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// run is the cluster and its producers.
type run struct {
	ctx context.Context
	out io.Writer
	c   *cluster.Cluster
	v   *cluster.View
	w   *writer
}

// steps runs all phases, and prints the producer's latency in each.
func (r *run) steps(bytes int64) error {
	if err := r.watch("three nodes in sync", phase); err != nil {
		return err
	}
	node := r.c.Node(absent)
	if _, err := node.Stop(); err != nil {
		return err
	}
	if err := r.watch("one is away", phase); err != nil {
		return err
	}
	began := time.Now()
	if err := r.w.fill(r.ctx, bytes); err != nil {
		return err
	}
	r.say("one is away, and the other two are written to: %s", rate(bytes, time.Since(began)))
	if err := r.catchUp(node, bytes); err != nil {
		return err
	}
	if err := r.watch("three nodes in sync", phase); err != nil {
		return err
	}
	return r.pauseNode(node)
}

func (r *run) catchUp(node *cluster.Node, bytes int64) error {
	r.w.takeLatencies()
	began := time.Now()
	if err := node.Start(); err != nil {
		return err
	}
	for _, topic := range []string{live, bulk} {
		if err := r.awaitFullISR(topic); err != nil {
			return err
		}
		if topic == live {
			r.say("it is back, and in sync where little was written after %.1f s", time.Since(began).Seconds())
		}
	}
	r.say("it has caught up: %s", rate(bytes, time.Since(began)))
	return nil
}

// awaitFullISR waits until node 1, which is never stopped, reports a full ISR. There is no practical time limit.
func (r *run) awaitFullISR(topic string) error {
	return cluster.Await(r.ctx, 24*time.Hour, 50*time.Millisecond, func(ctx context.Context) error {
		partitions, err := r.v.Topic(ctx, 1, topic)
		return cmp.Or(err, cluster.FullISR(partitions))
	})
}

func (r *run) pauseNode(node *cluster.Node) error {
	r.w.takeLatencies()
	if err := node.Pause(); err != nil {
		return err
	}
	err := retry.Sleep(r.ctx, pauseLength)
	r.say("one is paused for %s (SIGSTOP)", pauseLength)
	if resumed := node.Resume(); err == nil {
		err = resumed
	}
	if err != nil {
		return err
	}
	return r.awaitFullISR(live)
}

func (r *run) watch(what string, length time.Duration) error {
	r.w.takeLatencies()
	err := retry.Sleep(r.ctx, length)
	r.say("%s", what)
	return err
}

// say prints a line, with the producer's latency since the previous one.
func (r *run) say(format string, args ...any) {
	fmt.Fprintf(r.out, "%-78s %s\n", fmt.Sprintf(format, args...), r.w.takeLatencies())
}

func rate(bytes int64, took time.Duration) string {
	return fmt.Sprintf("%.1f GiB in %.1f s, %.0f MB/s", float64(bytes)/(1<<30), took.Seconds(), float64(bytes)/1e6/took.Seconds())
}
