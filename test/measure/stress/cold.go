package stress

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	coldRate = 1000
	// coldSlowdown is the goal for the factor by which a consumer that reads from disk raises the producers' p99.
	coldSlowdown = 2
	// catchUpRate is how many records of 1 KiB a second are written to the one partition that a consumer has to catch up with.
	catchUpRate = 60_000
	// coldReadMax bounds the consumer's run.
	coldReadMax = 2 * time.Hour
)

// cold runs producers while a consumer reads old records from disk.
func cold() workload {
	return workload{
		name:    "cold",
		what:    "a reader from the beginning, and producers at a fixed rate",
		prepare: checkBench,
		run: func(s *env) error {
			if err := s.checkDiskSpace(3 * s.GiB * harness.GiB); err != nil {
				return err
			}
			for _, name := range []string{"old", "live"} {
				if err := s.create(harness.Topic{Name: name, Partitions: commonPartitions}); err != nil {
					return err
				}
			}
			written, err := s.fill("old", s.GiB*harness.GiB)
			if err != nil {
				return err
			}
			plan := s.plan()
			plan.Concurrency = commonPartitions
			plan.Clients = 1
			plan.Rate = coldRate
			alone, err := s.report(fmt.Sprintf("producers, %d msg/s", coldRate), traffic{topic: "live", plan: plan})
			if err != nil {
				return err
			}
			s.dropPageCache()
			live, _, err := s.readMeanwhile(alone.traffic, "old", written)
			if err != nil {
				return err
			}
			without := medianP99(alone.side(0))
			with := medianP99(live.side(0))
			s.say("p99 of each second, median: %.2f ms without the reader, %.2f with it", without, with)
			s.goal("p99 of producers with the reader", with/without, coldSlowdown, " times that without")
			return nil
		},
	}
}

// catchUp has a consumer read from disk while producers write fast to the same partition.
func catchUp() workload {
	return workload{
		name:    "catchup",
		what:    "a reader from the beginning of one partition, to which producers write 60 MB/s",
		prepare: checkBench,
		run: func(s *env) error {
			if err := s.checkDiskSpace(3 * s.GiB * harness.GiB); err != nil { // half for the backlog, half for what is written meanwhile
				return err
			}
			if err := s.create(harness.Topic{Name: "behind", Partitions: 1}); err != nil {
				return err
			}
			plan := s.plan()
			plan.Async = true
			plan.Buffered = 10_000
			plan.Rate = catchUpRate
			plan.Shape.Size = 1024
			producers := traffic{topic: "behind", plan: plan}
			if err := s.warm("producers", producers); err != nil {
				return err
			}
			written, err := s.fill("behind", s.GiB/2*harness.GiB)
			if err != nil {
				return err
			}
			s.dropPageCache()
			live, reader, err := s.readMeanwhile(producers, "behind", written)
			if err != nil {
				return err
			}
			s.goal("the producers' rate", live.side(0).Rate(live.Seconds)/reader.Sides[0].Rate(reader.Seconds), 1, " times the reader's")
			return nil
		},
	}
}

// checkBench looks for the consumer's program, so that its absence is found before gigabytes are written.
func checkBench(s *env) error {
	if _, err := os.Stat(s.Bench); err != nil {
		return fmt.Errorf("-bench: %w: make build makes bin/chronik-bench", err)
	}
	return nil
}

// checkDiskSpace returns an error if the disk has no room for the given bytes.
func (s *env) checkDiskSpace(bytes float64) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(s.cluster.Dir, &disk); err != nil {
		return err
	}
	const spare = 1.1 // indexes, and what is written meanwhile
	if free := float64(disk.Bavail) * float64(disk.Bsize); free < spare*bytes {
		return fmt.Errorf("%s has %.1f GiB free, and %.1f are needed: choose a smaller -gib, or another TMPDIR",
			s.cluster.Dir, free/harness.GiB, spare*bytes/harness.GiB)
	}
	return nil
}

// fill produces the given number of bytes at full speed, and returns the number of records.
func (s *env) fill(name string, bytes float64) (int64, error) {
	s.note("write %.1f GiB to %s", bytes/harness.GiB, name)
	m, err := s.runTraffic(flood(name, bytes))
	if err != nil {
		return 0, err
	}
	if n := m.side(0).Failures(); n > 0 {
		return 0, fmt.Errorf("%d records were not written to %s: %v", n, name, m.side(0).Errors)
	}
	return m.Ledger.Acknowledged(), nil
}

// dropPageCache empties the machine's page cache, if that is enabled and permitted.
func (s *env) dropPageCache() {
	err := errors.New("-drop-caches=false")
	if s.DropCaches {
		syscall.Sync() // dirty pages cannot be dropped
		err = os.WriteFile("/proc/sys/vm/drop_caches", []byte("1"), 0)
	}
	if err != nil {
		s.say("the page cache was not emptied, so that the reader is as cold as memory is small: %v", err)
	}
}

// readMeanwhile starts the consumer after the producers' warm-up, and stops the producers when it has read the topic up to
// the end that it found. written is how many records that topic had before. The consumer is a separate process, so that its
// decoding does not delay the producers.
func (s *env) readMeanwhile(producers traffic, name string, written int64) (live measured, reader result.Result, err error) {
	s.note("read, while producers go on")
	if err := s.meter.Begin(); err != nil {
		return live, reader, err
	}
	read := make(chan struct{})
	failed := make(chan error, 1)
	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	go func() {
		defer close(read)
		err := retry.Sleep(s.ctx, warmUp)
		if err == nil {
			reader, err = s.readAll(ctx, name)
		}
		failed <- err
	}()
	producers.plan.Duration = load.Unlimited
	producers.early = read
	live, err = s.runTraffic(producers)
	if err != nil {
		stop() // the consumer is pointless without the producers
	}
	if err := errors.Join(err, <-failed); err != nil {
		return live, reader, err
	}
	if live.usage, err = s.meter.Usage(); err != nil {
		return live, reader, err
	}
	v, err := s.readBack(&live)
	if err != nil {
		return live, reader, err
	}
	s.row("producers, with the reader", &live, v)
	records := reader.Sides[0].Records
	s.sideRow("the reader", &reader.Sides[0], reader.Seconds)
	s.say("%d records were written, %d read", written, records)
	surplus := records > written && producers.topic != name
	if records < written || surplus {
		s.violation("%d records were acknowledged, and the reader has read %d", written, records)
	}
	return live, reader, nil
}

// readAll has chronik-bench read a topic from its beginning to its end.
func (s *env) readAll(ctx context.Context, name string) (result.Result, error) {
	out, err := command.Run(ctx, command.Line{Limit: coldReadMax, Args: []string{
		s.Bench, "--bootstrap-servers", strings.Join(s.cluster.Addrs(), ","),
		"--topic", name, "--mode", "consume", "--duration", coldReadMax.String(), "--format", "json",
	}})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s: exit code %d\n%s", s.Bench, out.Code, out.All())
	}
	if err != nil {
		return result.Result{}, err
	}
	var r result.Result
	if err := json.Unmarshal([]byte(out.Stdout), &r); err != nil {
		return r, fmt.Errorf("%s: %w", s.Bench, err)
	}
	if len(r.Sides) != 1 {
		return r, fmt.Errorf("%s has measured %d sides of a consumer", s.Bench, len(r.Sides))
	}
	return r, nil
}

// medianP99 returns the median of each second's p99. The p99 of the whole run would be dominated by the brief stalls that
// some disks have anyway.
func medianP99(side *result.Side) float64 {
	return stats.Median(p99s(side.Over, math.Inf(1)))
}
