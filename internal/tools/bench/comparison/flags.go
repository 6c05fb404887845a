package comparison

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/load"
)

// Options returns the benchmark that runs the shape against a cluster. It does not apply to a shape with Groups.
func (s Shape) Options(bootstrap []string) (bench.Options, error) {
	var f bench.Flags
	set := pflag.NewFlagSet(s.Short, pflag.ContinueOnError)
	f.Add(set)
	if err := set.Parse(s.flags(bootstrap)); err != nil {
		return bench.Options{}, err
	}
	o, _, err := f.Parse()
	o.Plan.Bytes = s.Bytes
	return o, err
}

// flags converts the shape to chronik-bench's flags, so that each load of a comparison can be repeated by hand.
func (s Shape) flags(bootstrap []string) []string {
	args := []string{
		"--bootstrap-servers", strings.Join(bootstrap, ","), "--topic", s.Topic,
		"--warm-up", s.WarmUp.String(), "--duration", s.Length.String(), "--message-size", strconv.Itoa(s.RecordBytes),
		"--name", s.Name,
	}
	if s.Partitions > 0 {
		args = append(args, "--partitions", strconv.Itoa(s.Partitions), "--replication-factor", strconv.Itoa(len(bootstrap)))
	}
	if s.CommandConfig != "" {
		args = append(args, "--command-config", s.CommandConfig)
	}
	if s.Reads {
		return append(args, "--mode", string(load.Consume))
	}
	for _, setting := range s.TopicConfig {
		args = append(args, "--topic-config", setting)
	}
	when := func(wanted bool, more ...string) {
		if wanted {
			args = append(args, more...)
		}
	}
	when(s.Consumers > 0, "--mode", string(load.EndToEnd), "--consumers", strconv.Itoa(s.Consumers))
	when(s.Backlog > 0, "--mode", string(load.CatchUp))
	when(s.Rate > 0, "--rate", strconv.FormatFloat(s.Rate, 'g', -1, 64))
	when(s.Records > 0, "--records", strconv.FormatInt(s.Records, 10))
	when(s.JSON, "--payload", "json")
	when(s.Compression != "", "--compression", s.Compression)
	when(s.RoundRobin, "--partitioner", "round-robin")
	when(s.CountBatches, "--count-batches")
	when(s.Verify, "--verify")
	when(s.Producers > 0, "--clients", strconv.Itoa(s.Producers))
	switch {
	case s.Keys > 0: // a system that cannot keep up should show it in its latency, and not by records that time out
		args = append(args, "--idempotent", "--async", "--keys", fmt.Sprint("random:", s.Keys), "--linger", Linger.String(),
			"--delivery-timeout", "2m")
	case s.Transactions > 0:
		args = append(args, "--transactional", "--transaction-records", strconv.Itoa(s.Transactions))
	case s.InFlight > 0:
		args = append(args, "--idempotent", "--async", "--buffered", strconv.Itoa(s.InFlight))
	case s.Callers > 0:
		args = append(args, "--idempotent", "--concurrency", strconv.Itoa(s.Callers))
	default:
		args = append(args, "--idempotent", "--async") // most clients are idempotent by default
	}
	return args
}
