package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// quietSeconds is the interval between progress lines if standard error is not a terminal.
const quietSeconds = 10

// measure runs the root command.
func measure(cmd *cobra.Command, f *bench.Flags) error {
	o, format, err := f.Parse()
	if err != nil {
		return &usageError{err}
	}
	stderr := cmd.ErrOrStderr()
	o.Second = output.NewProgress(stderr, progressSeconds(stderr)).Second
	o.Note = func(text string) { fmt.Fprintln(stderr, printable.Lines(text)) } //nolint:errcheck // progress output is best effort
	ctx, early, release := finishOnSignal(cmd.Context(), o.Note)
	defer release()
	o.Early = early

	found, failed := bench.Run(ctx, o)
	if found != nil {
		if err := format.Write(cmd.OutOrStdout(), found); err != nil {
			return fmt.Errorf("write the result: %w", err)
		}
		if err := writeReport(f.Report, found); err != nil {
			return err
		}
	}
	switch {
	case failed != nil:
		return failed
	case ctx.Err() != nil:
		return errors.New("stopped at once, with records under way: the result is of what there was until then")
	}
	if err := o.CheckResult(found); err != nil {
		return &checkFailedError{err}
	}
	return nil
}

// writeReport writes the HTML report, if --report is given.
func writeReport(path string, found *result.Result) error {
	if path == "" {
		return nil
	}
	if err := output.WriteFile(path, func(w io.Writer) error {
		return report.Write(w, "chronik-bench: "+found.Name, []result.Result{*found})
	}); err != nil {
		return fmt.Errorf("--report: %w", err)
	}
	return nil
}

// progressSeconds returns the interval between progress lines.
func progressSeconds(to io.Writer) int {
	if isTerminal(to) {
		return 1
	}
	return quietSeconds
}

// isTerminal reports whether w is a character device.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
