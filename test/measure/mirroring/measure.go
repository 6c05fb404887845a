package mirroring

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/test/measure/harness"
)

// liveRate is how many records a second are written while the lag is measured.
const liveRate = 10_000

// measure takes all figures but the pause.
func (s *source) measure(ctx context.Context, c copier) error {
	live := "live-" + strings.Fields(c.String())[0]
	producer, err := s.producer(ctx, live, partitions)
	if err != nil {
		return err
	}
	defer producer.Close()
	s.env.Logf("%s copies the backlog", c)
	var nearRate float64
	err = s.copying(ctx, c, s.node.Bootstrap(), []string{backlogTopic, live}, func(t *target) error {
		rate, cpu, err := s.measureBacklog(ctx, t)
		if err != nil {
			return err
		}
		nearRate = rate
		s.record(c, "throughput, MB/s", "ratio ≥ 3", rate)
		s.record(c, "CPU, s per GB", "ratio ≤ 0.1", cpu)
		s.env.Logf("%s follows %d records a second", c, liveRate)
		return s.measureLag(ctx, c, t, producer, live)
	})
	if err != nil {
		return err
	}
	s.env.Logf("%s copies the backlog from %v away", c, distance)
	return s.copying(ctx, c, s.proxy.Addr(), []string{backlogTopic}, func(t *target) error {
		rate, _, err := s.measureBacklog(ctx, t)
		if err == nil {
			s.record(c, "throughput with 50 ms, MB/s", "", rate)
			s.record(c, "the same, % of that without", "≥ 70", 100*rate/nearRate)
		}
		return err
	})
}

// measureBacklog returns the MB of values that are copied per second, and the CPU seconds per GB of them.
func (s *source) measureBacklog(ctx context.Context, t *target) (rate, cpu float64, _ error) {
	if err := awaitRecords(ctx, t.admin, backlogTopic, partitions, 0); err != nil {
		return 0, 0, err
	}
	before, err := reach(ctx, t.admin, backlogTopic, partitions, s.records/10)
	if err != nil {
		return 0, 0, err
	}
	if before > s.records*9/10 {
		return 0, 0, errors.New("the backlog was copied before it could be timed; raise -gib")
	}
	used, err := t.Time(func() error { return awaitRecords(ctx, t.admin, backlogTopic, partitions, s.records) })
	if err != nil {
		return 0, 0, err
	}
	copied := float64(s.records-before) * float64(s.RecordBytes)
	return copied / 1e6 / used.Took.Seconds(), used.CPUSeconds() / (copied / 1e9), t.checkCopy(ctx, backlogTopic, s.backlog)
}

// measureLag runs an end-to-end load whose producer is at the source and whose consumer is at the target. A record counts
// from when it was due, so that a stalled producer hides nothing.
func (s *source) measureLag(ctx context.Context, c copier, t *target, producer *kgo.Client, topic string) error {
	if err := awaitRecords(ctx, t.admin, topic, partitions, 0); err != nil {
		return err
	}
	plan := load.AsyncPlan(max(s.RecordBytes, payload.StampBytes), 5*liveRate)
	plan.Mode = load.EndToEnd
	plan.Rate = liveRate
	plan.Duration = time.Duration(s.Seconds * float64(time.Second))
	plan.WarmUp = plan.Duration / 2
	plan.ArrivalTimeout = stepMax
	l, err := harness.NewLoad(ctx, t.Connection(), topic, plan)
	if err != nil {
		return err
	}
	l.Producer = producer
	// The records of each millisecond go to one partition.
	l.Hooks.Prepare = func(i int, r *kgo.Record) { r.Partition = int32(i / (liveRate / 1000) % partitions) }
	running, cancel := context.WithTimeout(ctx, plan.WarmUp+plan.Duration+stepMax)
	defer cancel()
	outcome, err := load.RunStrict(running, l.Options)
	if err != nil {
		return err
	}
	ack := outcome.Sides[0].Latency
	lag := outcome.Sides[1].Latency
	s.record(c, fmt.Sprintf("lag p99 at %d records/s, ms", liveRate), "≤ 100", lag.P99)
	s.results.Notef("%s: the lag's median and p99 are %.2f and %.2f ms, of which the source's acknowledgement takes %.2f and %.2f ms",
		c, lag.P50, lag.P99, ack.P50, ack.P99)
	want, err := readDigest(ctx, s.node, topic)
	if err != nil {
		return err
	}
	return t.checkCopy(ctx, topic, want)
}
