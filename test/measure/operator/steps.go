package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/haystack"
)

const (
	trials = 9 // of each command
	turns  = 5 // runs of the producer with a search, and as many without
)

// fill writes the topic hay, with one replica, since only leaders are searched. The topic live has three.
func (r *run) fill(ctx context.Context) error {
	err := cluster.Await(ctx, 10*time.Second, 50*time.Millisecond, func(ctx context.Context) error {
		_, err := r.execute(ctx, "topic create live -p 3 -r 3 --if-not-exists")
		return err
	})
	if err == nil {
		_, err = r.execute(ctx, fmt.Sprintf("topic create hay -p %d -r 1", r.partitions))
	}
	if err != nil {
		return err
	}
	began := time.Now()
	if r.first, err = haystack.Fill(ctx, r.producer, "hay", r.records); err != nil {
		return err
	}
	fmt.Printf("%d records of 115 bytes, uncompressed, in %d partitions: written in %.1f s\n\n",
		r.records, r.partitions, time.Since(began).Seconds())
	return nil
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }

func (r *run) searches(ctx context.Context) error {
	middle, last := r.records/2, haystack.Key(r.records-1)
	for _, s := range [][2]string{
		{"time known to a minute", fmt.Sprintf("%s --since %d", haystack.Key(middle), r.first.UnixMilli()+int64(middle)-60_000)},
		{"key in the middle", "--key " + haystack.Key(middle)},
		{"key of the last record", "--key " + last},
	} {
		t, err := r.execute(ctx, "topic grep hay -n 1 "+s[1])
		if err != nil {
			return err
		}
		fmt.Printf("first hit, %-24s %6.0f ms\n", s[0], ms(t.firstOutput))
	}
	for _, flags := range []string{"--rate 0 --key", "--rate 0 --value", "--value"} {
		t, err := r.execute(ctx, "topic grep hay "+flags+" "+last)
		if err != nil {
			return err
		}
		fmt.Printf("whole topic, %-22s %6.0f ms, %.2f million records a second\n", flags, ms(t.end), float64(r.records)/1e6/t.end.Seconds())
	}
	return nil
}

// producers measures the producer's latency with and without a search, alternating so that a drift of the machine shows.
func (r *run) producers(ctx context.Context) error {
	fmt.Println()
	p99s := map[bool][]time.Duration{}
	for _, searching := range slices.Repeat([]bool{false, true}, turns) {
		phase, end := context.WithCancel(ctx)
		var search errgroup.Group
		search.Go(func() error {
			for searching && phase.Err() == nil {
				if _, err := r.execute(phase, "topic grep hay --value "+haystack.Key(0)); err != nil && phase.Err() == nil {
					return err
				}
			}
			return nil
		})
		took, err := haystack.Probe(ctx, r.producer, "live", r.phase)
		end()
		if err := errors.Join(err, search.Wait()); err != nil {
			return err
		}
		fmt.Printf("producer with acks=all, search %-5t  %s\n", searching, took)
		p99s[searching] = append(p99s[searching], took.P99())
	}
	median := func(of []time.Duration) float64 { return ms(slices.Sorted(slices.Values(of))[turns/2]) }
	fmt.Printf("median of p99: %.2f ms without a search, %.2f ms with one\n", median(p99s[false]), median(p99s[true]))
	return nil
}

func (r *run) commands(ctx context.Context) error {
	if err := kadm.NewClient(r.producer).CommitAllOffsets(ctx, "billing", kadm.Offsets{"live": {0: {Topic: "live"}}}); err != nil {
		return err
	}
	fmt.Printf("\n%-48s %9s %9s\n", "from start to exit, N is the trial", "median", "max")
	var failures error
	for _, line := range []string{
		"topic create tN -p 3 -r 3", "topic list", "topic describe hay", "topic alter tN -c retention.ms=86400000", "topic produce tN -k a",
		"topic consume tN -e", "topic consume hay -o -10 -e", "topic grep tN --key a", "topic analyze tN", "topic delete tN --yes",
		"cluster info", "cluster health", "group list", "group describe billing",
	} {
		took, err := r.repeat(ctx, line)
		failures = errors.Join(failures, err)
		if err == nil {
			fmt.Printf("%-48s %6.0f ms %6.0f ms\n", line, ms(took[trials/2]), ms(took[trials-1]))
		}
	}
	return failures
}

func (r *run) repeat(ctx context.Context, line string) (took []time.Duration, err error) {
	for i := range trials {
		t, err := r.execute(ctx, strings.ReplaceAll(line, "N", strconv.Itoa(i)))
		if err != nil {
			return nil, err
		}
		took = append(took, t.end)
	}
	slices.Sort(took)
	return took, nil
}
