package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/bench"
	"github.com/chronik/chronik/internal/bench/comparison"
	"github.com/chronik/chronik/internal/bench/groups"
	"github.com/chronik/chronik/internal/bench/load"
	"github.com/chronik/chronik/internal/bench/output"
	"github.com/chronik/chronik/internal/bench/result"
)

// shapeFlags are a shape as one would give it to chronik-bench, so that what is compared
// can be repeated by hand.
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
	if s.EndToEnd > 0 {
		args = append(args, "--mode", string(load.EndToEnd), "--rate", strconv.FormatFloat(s.EndToEnd, 'g', -1, 64))
	}
	switch {
	case s.Transactions > 0:
		args = append(args, "--transactional", "--transaction-records", strconv.Itoa(s.Transactions), "--clients", strconv.Itoa(s.Producers))
	case s.InFlight > 0:
		args = append(args, "--idempotent", "--async", "--buffered", strconv.Itoa(s.InFlight), "--clients", strconv.Itoa(s.Producers))
	case s.Callers > 0:
		args = append(args, "--idempotent", "--concurrency", strconv.Itoa(s.Callers))
	default:
		args = append(args, "--idempotent", "--async") // idempotent, as the defaults of most clients are
	}
	if s.Verify {
		args = append(args, "--verify")
	}
	return args
}

// shapeOptions are what the flags of a shape say.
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

// groupsOptions are what the flags of a shape of groups say.
func groupsOptions(bootstrap []string, s comparison.Shape) (groups.Options, error) {
	var f groupsFlags
	set := pflag.NewFlagSet(s.Short, pflag.ContinueOnError)
	f.add(set, groups.Load(s.Short))
	if err := set.Parse(append(strings.Fields(s.Groups), "--bootstrap-servers", strings.Join(bootstrap, ","))); err != nil {
		return groups.Options{}, err
	}
	return f.parse()
}

// loads loads clusters with shapes by chronik-bench itself, and says how that goes.
func loads(stderr io.Writer) comparison.Load {
	note := func(text string) { fmt.Fprintln(stderr, "  "+text) } //nolint:errcheck // it goes on, whoever reads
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
		o.Second = output.NewProgress(stderr, progressSeconds(stderr)).Second
		o.Note = note
		found, err := bench.Run(ctx, o)
		if found == nil {
			return result.Result{}, err
		}
		return *found, err
	}
}
