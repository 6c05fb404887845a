package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/limits"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/flaghelp"
)

const description = `chronik-bench measures the throughput and latency of any Kafka cluster. By default, 128
synchronous senders produce to localhost:9092 for 30 seconds. Each waits for an
acknowledgement before it sends its next record. The topic is created if it does not
exist, and is only deleted with --delete-topic.

Progress goes to standard error: every second on a terminal, otherwise every ten
seconds. The result goes to standard output. Ctrl+C ends the measurement early, with a
result. A second Ctrl+C stops at once.

With --rate, records are scheduled at fixed times, and latency counts from the scheduled
time. A stall then shows in every record that it delays, not only in those in flight
(coordinated omission). Without --rate, latency counts from when a sender was free.

--require takes comma-separated conditions: a figure (throughput, in msg/s; rate, in
MB/s; p50, p90, p99, p999, max; errors; with --verify also missing, duplicated,
damaged), one of >= <= > < =, and a value. Latencies need a unit. A prefix selects one
side of the traffic: consume.throughput>=100000.

Exit code: 0 success; 1 the measurement failed; 2 invalid arguments; 3 a condition of
--require did not hold, or --verify found acknowledged records missing, damaged, or,
with --idempotent, duplicated.`

const examples = `  # 128 synchronous senders for 30 s, with acks=all
  chronik-bench --bootstrap-servers localhost:9092 --topic t --duration 30 --concurrency 128 --message-size 256 --acks -1

  # at full speed, records of 100 bytes, over a new topic of 12 partitions
  chronik-bench --topic fast --partitions 12 --async --message-size 100 --delete-topic

  # latency from producer to consumer, at a fixed rate
  chronik-bench --topic e2e --mode end-to-end --rate 20000

  # consume an existing topic from start to end
  chronik-bench --topic t --mode consume

  # consume it while producers go on: how fast a consumer catches up, and what the producers notice
  chronik-bench --topic t --mode catch-up --rate 20000 --async

  # over TLS (see chronik-server --help), with a properties file as for Kafka's tools
  printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM ssl.truststore.location=broker.pem > client.properties
  chronik-bench --bootstrap-servers localhost:9093 --command-config client.properties

  # the first example, with an HTML report
  chronik-bench --topic t --duration 30 --report run.html

  # in CI: no record may be lost, and throughput and latency must meet limits
  chronik-bench --topic ci --duration 10 --idempotent --verify --require "throughput>=40000,p99<=100ms,errors=0" --format json`

func newCommand() *cobra.Command {
	var f bench.Flags
	c := &cobra.Command{
		Use:           "chronik-bench",
		Version:       release.Describe(),
		Short:         "Measure a Kafka cluster",
		Long:          description,
		Example:       examples,
		Args:          noArguments,
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return measure(cmd, &f)
		},
	}
	f.Add(c.Flags())
	c.SetUsageFunc(flaghelp.Plain(c.UsageFunc()))
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return &usageError{err} })
	complete(c)
	c.AddCommand(newCompareCommand(kafkaAndChronik), newGroupsCommand(), newLimitsCommand(limits.DefaultEffort()))
	return c
}

func noArguments(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return &usageError{fmt.Errorf("unexpected argument %q: all but the commands of chronik-bench --help are flags", args[0])}
}

// complete registers shell completions for the flags.
func complete(c *cobra.Command) {
	err := errors.Join(c.MarkFlagFilename("report", "html"), c.MarkFlagFilename("command-config", "properties"))
	for flag, words := range map[string][]string{
		"mode":        {"produce", "consume", "end-to-end", "mixed", "catch-up"},
		"acks":        {"-1", "1", "0"},
		"compression": {"none", "gzip", "snappy", "lz4", "zstd"},
		"partitioner": {"sticky", "round-robin"},
		"payload":     {"random", "zeros", "text", "json"},
		"keys":        {"none", "sequential", "random:1000"},
		"format":      {"table", "json", "csv"},
	} {
		err = errors.Join(err, completeWords(c, flag, words...))
	}
	must(err)
}

func completeWords(c *cobra.Command, flag string, words ...string) error {
	return c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// must panics on an error that can only come from naming a flag that does not exist.
func must(err error) {
	if err != nil {
		panic("chronik-bench: BUG: " + err.Error())
	}
}

// tableOrJSON reads the --format of a command whose result does not fit into CSV.
func tableOrJSON(name string) (output.Format, error) {
	format, err := output.ParseFormat(name)
	if err != nil || format == output.CSV {
		return "", fmt.Errorf("--format: %q is neither table nor json", name)
	}
	return format, nil
}
