package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/groups"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// shapeFlags converts a shape to chronik-bench's flags, so that each load of a comparison can be repeated by hand.
func shapeFlags(bootstrap []string, s comparison.Shape) []string {
	args := []string{
		"--bootstrap-servers", strings.Join(bootstrap, ","), "--topic", s.Topic,
		"--partitions", strconv.Itoa(s.Partitions), "--replication-factor", strconv.Itoa(len(bootstrap)),
		"--warm-up", s.WarmUp.String(), "--duration", s.Length.String(), "--message-size", strconv.Itoa(s.RecordBytes),
		"--name", s.Name,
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
	switch {
	case s.Keys > 0: // a system that cannot keep up should show it in its latency, and not by records that time out
		args = append(args, "--idempotent", "--async", "--clients", strconv.Itoa(s.Producers),
			"--keys", fmt.Sprint("random:", s.Keys), "--linger", comparison.Linger.String(), "--delivery-timeout", "2m")
	case s.Transactions > 0:
		args = append(args, "--transactional", "--transaction-records", strconv.Itoa(s.Transactions),
			"--clients", strconv.Itoa(s.Producers))
	case s.InFlight > 0:
		args = append(args, "--idempotent", "--async", "--buffered", strconv.Itoa(s.InFlight), "--clients", strconv.Itoa(s.Producers))
	case s.Callers > 0:
		args = append(args, "--idempotent", "--concurrency", strconv.Itoa(s.Callers))
	default:
		args = append(args, "--idempotent", "--async") // most clients are idempotent by default
	}
	return args
}

// shapeOptions parses the flags of a shape.
func shapeOptions(bootstrap []string, s comparison.Shape) (bench.Options, error) {
	var f flags
	set := pflag.NewFlagSet(s.Short, pflag.ContinueOnError)
	f.add(set)
	if err := set.Parse(shapeFlags(bootstrap, s)); err != nil {
		return bench.Options{}, err
	}
	o, _, err := f.parse()
	return o, err
}

// groupsOptions parses the flags of a shape that measures groups.
func groupsOptions(bootstrap []string, s comparison.Shape) (groups.Options, error) {
	var f groupsFlags
	set := pflag.NewFlagSet(s.Short, pflag.ContinueOnError)
	f.add(set, groups.Load(s.Short))
	if err := set.Parse(append(strings.Fields(s.Groups), "--bootstrap-servers", strings.Join(bootstrap, ","))); err != nil {
		return groups.Options{}, err
	}
	return f.parse()
}

// javaProducers returns the command line of the program that has a shape's Java producers.
type javaProducers func(bootstrap []string, s comparison.Shape) ([]string, error)

// shapeRunner returns a function that runs a shape against a cluster, and writes progress to stderr.
func shapeRunner(stderr io.Writer, java javaProducers) comparison.Load {
	note := func(text string) { fmt.Fprintln(stderr, "  "+text) } //nolint:errcheck // progress output is best effort
	return func(ctx context.Context, bootstrap []string, s comparison.Shape) (result.Result, error) {
		if s.Groups != "" {
			o, err := groupsOptions(bootstrap, s)
			if err != nil {
				return result.Result{}, err
			}
			o.Note = note
			return groups.Run(ctx, o)
		}
		o, err := shapeOptions(bootstrap, s)
		if err != nil {
			return result.Result{}, err
		}
		if s.Java {
			if o.Program, err = java(bootstrap, s); err != nil {
				return result.Result{}, err
			}
		}
		o.Second = output.NewProgress(stderr, progressSeconds(stderr)).Second
		if s.Verify { // the rounds of a warm-up have a line each already
			o.Note = note
		}
		found, err := bench.Run(ctx, o)
		if found == nil {
			return result.Result{}, err
		}
		return *found, err
	}
}
