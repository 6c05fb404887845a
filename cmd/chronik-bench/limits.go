package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/limits"
	"github.com/chronik/chronik/internal/tools/bench/output"
)

const limitsDescription = `limits measures the machine without a broker: memory copies, checksums, loopback TCP, file
appends and fsync. From these it estimates the highest produce throughput of three nodes
and a client on this machine. It takes half a minute and half a gigabyte of disk space.
Nothing else should run meanwhile.`

const limitsExamples = `  # measure the disk that holds /var/tmp
  chronik-bench limits --dir /var/tmp

  # as JSON
  chronik-bench limits --format json`

// limitsFlags are the flags of the limits command.
type limitsFlags struct {
	dir, format string
	each        bench.Seconds
	fileMiB     int64
}

func newLimitsCommand(usual limits.Effort) *cobra.Command {
	var f limitsFlags
	c := &cobra.Command{
		Use: "limits", Short: "Measure the machine's memory, network and disk", Long: limitsDescription, Example: limitsExamples,
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return measureLimits(cmd, &f, usual) },
	}
	set := c.Flags()
	set.SortFlags = false
	f.each = bench.Seconds(usual.Each)
	set.StringVar(&f.dir, "dir", ".", "`directory` on the disk that brokers write to")
	set.Var(&f.each, "each", "`time` for each of about fourteen measurements")
	set.Int64Var(&f.fileMiB, "file-size", usual.FileBytes>>20, "maximum size of a file in `MiB`; up to three exist at a time")
	set.StringVar(&f.format, "format", string(output.Table), "`format` of the result: table or json")
	units.Accept(set)
	must(errors.Join(c.MarkFlagDirname("dir"), completeWords(c, "format", "table", "json")))
	return c
}

func measureLimits(cmd *cobra.Command, f *limitsFlags, e limits.Effort) error {
	format, err := tableOrJSON(f.format)
	switch {
	case err != nil:
		return &usageError{err}
	case f.each <= 0:
		return &usageError{fmt.Errorf("--each %s: must be greater than 0", &f.each)}
	case f.fileMiB < 1:
		return &usageError{fmt.Errorf("--file-size %d: it is 1 MiB or more", f.fileMiB)}
	}
	stderr := cmd.ErrOrStderr()
	note := func(text string) { fmt.Fprintln(stderr, text) } //nolint:errcheck // progress output is best effort
	ctx, release := cancelOnSignal(cmd.Context(), note)
	defer release()
	e.Each, e.FileBytes = f.each.Duration(), f.fileMiB<<20
	found, err := e.Measure(ctx, f.dir, func(what string) { note("measuring " + what) })
	if err != nil {
		return bench.OrCause(ctx, err)
	}
	if err := writeLimits(cmd.OutOrStdout(), format, found); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	return nil
}

func writeLimits(w io.Writer, format output.Format, l limits.Limits) error {
	if format == output.JSON {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(l)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, line := range l.Lines() {
		if _, err := fmt.Fprintf(t, "%s\t%s\n", line.What, line.Value); err != nil {
			return err
		}
	}
	return t.Flush()
}
