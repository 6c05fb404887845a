package measure

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/haystack"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	// commandTrials is how often each command runs.
	commandTrials = 9
	// searchTurns is how often the producer runs with a search, and how often without.
	searchTurns = 5
)

// operator measures the chronik command against three nodes: how long its subcommands take, how soon grep finds a
// record, and how a search affects a producer's latency.
type operator struct {
	chronik             string
	records, partitions int
	phase               time.Duration

	out      io.Writer
	nodes    *harness.Cluster
	producer *kgo.Client
	first    time.Time // of record 0; each record is a millisecond later
}

func operatorFlags(set *flag.FlagSet) measurement {
	r := &operator{}
	set.StringVar(&r.chronik, "chronik", "bin/chronik", "the chronik to measure")
	set.IntVar(&r.records, "records", 10_000_000, "how many records are searched")
	set.IntVar(&r.partitions, "partitions", 12, "in how many partitions they are")
	set.DurationVar(&r.phase, "phase", 5*time.Second,
		"how long the producer is watched each time: five times with a search, five times without")
	return r
}

func (r *operator) Check() error {
	if r.records < 1 || r.partitions < 1 || r.phase < haystack.ProbeEvery {
		return fmt.Errorf("-records and -partitions must be at least 1, and -phase at least %s", haystack.ProbeEvery)
	}
	return nil
}

func (r *operator) Run(ctx context.Context, env *harness.Env) error {
	r.out = env.Out
	return env.WithChronik(ctx, nil, func(c *harness.Cluster) (err error) {
		r.nodes = c
		if r.producer, err = c.NewClient(haystack.ProducerOptions()...); err != nil {
			return err
		}
		defer r.producer.Close()
		return harness.Steps(ctx, r.fill, r.searches, r.producers, r.commands)
	})
}

// fill writes the topic hay, with one replica, since only leaders are searched. The topic live has three.
func (r *operator) fill(ctx context.Context) error {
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
	fmt.Fprintf(r.out, "%d records of 115 bytes, uncompressed, in %d partitions: written in %.1f s\n\n",
		r.records, r.partitions, time.Since(began).Seconds())
	return nil
}

func (r *operator) searches(ctx context.Context) error {
	results := table.New("topic grep")
	defer results.Print(r.out)
	middle := r.records / 2
	last := haystack.Key(r.records - 1)
	for _, s := range [][2]string{
		{"time known to a minute", fmt.Sprintf("%s --since %d", haystack.Key(middle), r.first.UnixMilli()+int64(middle)-60_000)},
		{"key in the middle", "--key " + haystack.Key(middle)},
		{"key of the last record", "--key " + last},
	} {
		t, err := r.execute(ctx, "topic grep hay -n 1 "+s[1])
		if err != nil {
			return err
		}
		results.Row("first hit, "+s[0]).Add("ms", stats.Milliseconds(t.firstOutput))
	}
	for _, flags := range []string{"--rate 0 --key", "--rate 0 --value", "--value"} {
		t, err := r.execute(ctx, "topic grep hay "+flags+" "+last)
		if err != nil {
			return err
		}
		results.Row("whole topic, "+flags).Add("ms", stats.Milliseconds(t.end)).
			Add("million records/s", float64(r.records)/1e6/t.end.Seconds())
	}
	return nil
}

// producers measures the producer's latency with and without a search, alternating so that a drift of the machine shows.
func (r *operator) producers(ctx context.Context) error {
	results := table.New("A producer with acks=all, beside a search")
	defer results.Print(r.out)
	p99s := map[bool][]float64{}
	for _, searching := range slices.Repeat([]bool{false, true}, searchTurns) {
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
		what := "without a search"
		if searching {
			what = "with a search"
		}
		results.Append(what).Add("records", float64(len(took))).AddPercentiles(took, 50, 99, 100)
		p99s[searching] = append(p99s[searching], stats.Milliseconds(took.P99()))
	}
	results.Notef("median of p99: %.2f ms without a search, %.2f ms with one", stats.Median(p99s[false]), stats.Median(p99s[true]))
	return nil
}

func (r *operator) commands(ctx context.Context) error {
	if err := r.nodes.Admin.CommitAllOffsets(ctx, "billing", kadm.Offsets{"live": {0: {Topic: "live"}}}); err != nil {
		return err
	}
	results := table.New("Commands, from start to exit (N is the trial)")
	defer results.Print(r.out)
	var failures error
	for _, line := range []string{
		"topic create tN -p 3 -r 3", "topic list", "topic describe hay", "topic alter tN -c retention.ms=86400000", "topic produce tN -k a",
		"topic consume tN -e", "topic consume hay -o -10 -e", "topic grep tN --key a", "topic analyze tN", "topic delete tN --yes",
		"cluster info", "cluster health", "group list", "group describe billing",
	} {
		took, err := r.repeat(ctx, line)
		failures = errors.Join(failures, err)
		results.Row(line).AddPercentiles(took, 50, 100)
	}
	return failures
}

func (r *operator) repeat(ctx context.Context, line string) (took []time.Duration, err error) {
	for i := range commandTrials {
		t, err := r.execute(ctx, strings.ReplaceAll(line, "N", strconv.Itoa(i)))
		if err != nil {
			return nil, err
		}
		took = append(took, t.end)
	}
	return took, nil
}

// timing is how long a process took from its start.
type timing struct{ firstOutput, end time.Duration }

// execute runs chronik with one line of input. The command must succeed and print something.
func (r *operator) execute(ctx context.Context, line string) (t timing, err error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, r.chronik, append(strings.Fields(line), "-b", r.nodes.Bootstrap())...)
	cmd.Stdin = strings.NewReader("hello\n")
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return t, err
	}
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return t, err
	}
	_, noOutput := io.CopyN(io.Discard, out, 1)
	t.firstOutput = time.Since(began)
	_, err = io.Copy(io.Discard, out)
	if err := cmp.Or(cmd.Wait(), err, noOutput); err != nil {
		return t, fmt.Errorf("chronik %s: %w: %s", line, err, &stderr)
	}
	t.end = time.Since(began)
	return t, nil
}
