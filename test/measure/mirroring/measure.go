package mirroring

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

const (
	// liveRate is how many records a second are written while the lag is measured. Each begins with stampBytes of time.
	liveRate   = 10_000
	stampBytes = 8
)

// backlogFigures has bytes of values per second, and CPU seconds per GB of them.
type backlogFigures struct{ rate, cpu float64 }

// measure takes all figures but the pause.
func (s *source) measure(ctx context.Context, c copier, f *figures) error {
	live := "live-" + strings.Fields(c.String())[0]
	producer, err := s.producer(ctx, live, partitions)
	if err != nil {
		return err
	}
	defer producer.Close()
	fmt.Printf("%s copies the backlog\n", c)
	err = s.copying(ctx, c, s.node.Bootstrap(), []string{backlogTopic, live}, func(t *target) (err error) {
		if f.near, err = s.measureBacklog(ctx, t); err != nil {
			return err
		}
		fmt.Printf("%s follows %d records a second\n", c, liveRate)
		f.lag, err = s.measureLag(ctx, t, producer, live)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Printf("%s copies the backlog from %v away\n", c, distance)
	return s.copying(ctx, c, s.proxy.Addr(), []string{backlogTopic}, func(t *target) (err error) {
		f.far, err = s.measureBacklog(ctx, t)
		return err
	})
}

func (s *source) measureBacklog(ctx context.Context, t *target) (f backlogFigures, _ error) {
	if err := awaitRecords(ctx, t.admin, backlogTopic, partitions, 0); err != nil {
		return f, err
	}
	before, err := reach(ctx, t.admin, backlogTopic, partitions, s.records/10)
	if err != nil {
		return f, err
	}
	if before > s.records*9/10 {
		return f, errors.New("the backlog was copied before it could be timed; raise -gib")
	}
	began := time.Now()
	cpuBefore, err := t.cpuSeconds()
	if err := errors.Join(err, awaitRecords(ctx, t.admin, backlogTopic, partitions, s.records)); err != nil {
		return f, err
	}
	took, bytes := time.Since(began), float64(s.records-before)*float64(s.recordBytes)
	cpuAfter, err := t.cpuSeconds()
	if err := errors.Join(err, s.verify(ctx, t, backlogTopic, partitions, s.backlog)); err != nil {
		return f, err
	}
	return backlogFigures{bytes / took.Seconds(), (cpuAfter - cpuBefore) / (bytes / 1e9)}, nil
}

// measureLag returns the 99th percentile. A record counts from when it was due, so that a stalled producer hides nothing.
func (s *source) measureLag(ctx context.Context, t *target, producer *kgo.Client, topic string) (time.Duration, error) {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(t.addrs...), kgo.ConsumeTopics(topic), kgo.MetadataMinAge(4*quickly))
	if err != nil {
		return 0, err
	}
	defer consumer.Close()
	if err := awaitRecords(ctx, t.admin, topic, partitions, 0); err != nil {
		return 0, err
	}
	warmUp := time.Duration(s.seconds / 2 * float64(time.Second))
	total, began := max(int(1.5*s.seconds*liveRate), 2), time.Now()
	running, cancel := context.WithTimeout(ctx, 3*warmUp+stepMax)
	defer cancel()
	group, running := errgroup.WithContext(running)
	var acks []time.Duration // the client calls back one at a time
	group.Go(func() error {
		var failed firstError
		acknowledged := func(r *kgo.Record, err error) {
			failed.note(r, err)
			if due := time.Duration(binary.BigEndian.Uint64(r.Value)); due >= warmUp {
				acks = append(acks, time.Since(began)-due)
			}
		}
		for i := 0; i < total && running.Err() == nil; i++ {
			due := time.Duration(i) * time.Second / liveRate
			time.Sleep(due.Truncate(time.Millisecond) - time.Since(began))
			value := make([]byte, s.recordBytes)
			binary.BigEndian.PutUint64(value, uint64(due.Truncate(time.Millisecond)))
			producer.Produce(running, &kgo.Record{Partition: int32(i / 10 % partitions), Value: value}, acknowledged)
		}
		return errors.Join(producer.Flush(running), failed.get())
	})
	var lags []time.Duration
	group.Go(func() error {
		for read := 0; read < total; {
			fetches := consumer.PollFetches(running)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("read %s after %d of %d records: %w", topic, read, total, err)
			}
			now := time.Since(began)
			for r := range fetches.RecordsAll() {
				read++
				if due := time.Duration(binary.BigEndian.Uint64(r.Value)); due >= warmUp {
					lags = append(lags, now-due)
				}
			}
		}
		return nil
	})
	if err := group.Wait(); err != nil || len(lags) == 0 {
		return 0, err
	}
	slices.Sort(lags)
	slices.Sort(acks)
	fmt.Printf("  median and p99: %v and %v, of which the source's acknowledgement takes %v and %v\n",
		percentile(lags, 50), percentile(lags, 99), percentile(acks, 50), percentile(acks, 99))
	return percentile(lags, 99), s.verify(ctx, t, topic, partitions, nil)
}

func percentile(sorted []time.Duration, p int) time.Duration {
	return sorted[len(sorted)*p/100].Round(10 * time.Microsecond)
}
