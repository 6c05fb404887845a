package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/groups"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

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
		o, err := s.Options(bootstrap)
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
