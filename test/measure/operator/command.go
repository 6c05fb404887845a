// Package operator measures the chronik command against three nodes: how long its subcommands take, how soon grep finds a
// record, and how a search affects a producer's latency. Its goroutines end with Run.
package operator

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/haystack"
)

// run is one measurement.
type run struct {
	server, chronik     string
	records, partitions int
	phase               time.Duration

	nodes    *cluster.Cluster
	producer *kgo.Client
	first    time.Time // of record 0; each record is a millisecond later
}

// Run measures, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	var r run
	set := flag.NewFlagSet("operator", flag.ExitOnError)
	set.StringVar(&r.server, "server", "bin/chronik-server", "the chronik-server to start")
	set.StringVar(&r.chronik, "chronik", "bin/chronik", "the chronik to measure")
	set.IntVar(&r.records, "records", 10_000_000, "how many records are searched")
	set.IntVar(&r.partitions, "partitions", 12, "in how many partitions they are")
	set.DurationVar(&r.phase, "phase", 5*time.Second,
		"how long the producer is watched each time: five times with a search, five times without")
	_ = set.Parse(args) // or it exits
	if r.records < 1 || r.partitions < 1 || r.phase < haystack.ProbeEvery {
		fmt.Fprintln(os.Stderr, "operator: -records and -partitions must be at least 1, and -phase", haystack.ProbeEvery)
		return 2
	}
	if err := r.measure(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "operator:", err)
		return 1
	}
	return 0
}

func (r *run) measure(ctx context.Context) (err error) {
	if r.nodes, err = cluster.Chronik(r.server); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.nodes.Close(false)) }()
	if err := r.nodes.Start(ctx, 1, 2, 3); err != nil {
		return err
	}
	r.producer, err = kgo.NewClient(append(haystack.ProducerOptions(), kgo.SeedBrokers(r.nodes.Addrs()...))...)
	if err != nil {
		return err
	}
	defer r.producer.Close()
	fmt.Println("load average", machine.Load())
	for _, step := range []func(context.Context) error{r.fill, r.searches, r.producers, r.commands} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// timing is how long a process took from its start.
type timing struct{ firstOutput, end time.Duration }

// execute runs chronik with one line of input. The command must succeed and print something.
func (r *run) execute(ctx context.Context, line string) (t timing, err error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, r.chronik, append(strings.Fields(line), "-b", r.nodes.Bootstrap())...)
	cmd.Stdin, cmd.Stderr = strings.NewReader("hello\n"), &stderr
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
