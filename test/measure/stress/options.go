package stress

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/test/measure/harness"
)

// Options is the command line.
type Options struct {
	Bench   string
	Target  string
	Only    []string
	Seconds float64
	GiB     float64
	Share   float64

	// The comparison of tiered storage.
	Tiering    bool
	Columns    []string
	Turns      int
	Partitions int
	StoreDir   string
	Settings   []string
}

// Describe lists the workloads, for the help text.
func Describe() string {
	var text strings.Builder
	text.WriteString("\nWorkloads:\n")
	for _, w := range workloads() {
		fmt.Fprintf(&text, "  %-12s %s\n", w.name, w.what)
	}
	text.WriteString("\nWorkloads with -tiering:\n")
	for _, p := range parts() {
		fmt.Fprintf(&text, "  %-12s %s\n", p.name, p.what)
	}
	return text.String()
}

// Check validates the options.
func (o *Options) Check() error {
	var names []string
	for _, s := range workloads() {
		names = append(names, s.name)
	}
	if o.Tiering {
		names = nil
		for _, p := range parts() {
			names = append(names, p.name)
		}
	}
	for _, name := range o.Columns {
		if !slices.ContainsFunc(columns(), func(c column) bool { return c.name == name }) {
			return fmt.Errorf("-columns %s: it is one of kafka, directory, minio, far, counted", name)
		}
	}
	for _, name := range o.Only {
		if !slices.Contains(names, name) {
			return fmt.Errorf("-only %s: it is one of %s", name, strings.Join(slices.Compact(names), ", "))
		}
	}
	switch {
	case o.Target != "chronik" && o.Target != "kafka":
		return fmt.Errorf("-target %s: it is chronik or kafka", o.Target)
	case o.length() < time.Second:
		return fmt.Errorf("-seconds %g: it is 1 or more", o.Seconds)
	case o.GiB <= 0:
		return fmt.Errorf("-gib %g: there is something to read", o.GiB)
	case o.Turns < 1 || o.Partitions < 1:
		return fmt.Errorf("-turns %d, -partitions %d: each is 1 or more", o.Turns, o.Partitions)
	case o.Share <= 0:
		return fmt.Errorf("-share %g: it is more than 0", o.Share)
	default:
		return nil
	}
}

// scaled multiplies n by -share, and returns at least 1.
func (o *Options) scaled(n int) int { return max(1, int(float64(n)*o.Share)) }

// length returns how long each load is measured.
func (o *Options) length() time.Duration { return time.Duration(o.Seconds * float64(time.Second)) }

// Run runs the selected workloads in order. A failure does not stop later ones.
func (o *Options) Run(ctx context.Context, shared *harness.Env) error {
	if o.Tiering {
		return compareTiering(ctx, *o, shared)
	}
	var failed []string
	for _, s := range workloads() {
		if o.Only != nil && !slices.Contains(o.Only, s.name) {
			continue
		}
		err := runWorkload(ctx, *o, shared, s, shared.Out)
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		if err != nil {
			fmt.Fprintf(shared.Out, "%s FAILED: %s\n\n", s.name, err)
			failed = append(failed, s.name)
		}
	}
	if failed != nil {
		return fmt.Errorf("failed: %s", strings.Join(failed, ", "))
	}
	return nil
}
