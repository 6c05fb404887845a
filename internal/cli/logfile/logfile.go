// Package logfile is "chronik log": it shows and verifies the files of a node without a cluster.
//
// Package inspect reads the files. This one has the flags and the output.
package logfile

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/balance"
	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/cli/logfile/inspect"
)

const description = `log reads the files of chronik or of Apache Kafka on this machine. A PATH is a segment
(.log), a partition's directory or a data directory. Nothing is written or locked, so
the node may be running.`

const verifyDescription = `verify reads every batch and record. It checks checksums, the order of offsets and
epochs, the indexes, snapshots and checkpoints, and that nothing synced is missing.

  damage   records or metadata are lost or wrong in this copy
  warning  a file is wrong and can be made again, or it cannot be read
  note     it may be right; the files alone cannot tell

It exits with 1 after damage or a warning.

` + description

// Command returns "chronik log".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "log", Short: "Show and verify a node's files, without a cluster", Long: description}
	c.AddCommand(dumpCommand(env), &cobra.Command{
		Use: "verify PATH...", Short: "Find damage in a node's files", Long: verifyDescription,
		Example: "  chronik log verify ./data", Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, paths []string) error { return verify(cmd.Context(), env, paths) },
	})
	return c
}

func find(paths []string) (targets []*inspect.Target, _ error) {
	for _, path := range paths {
		t, err := inspect.Find(path)
		if err != nil {
			return nil, err
		}
		targets = append(targets, t)
	}
	return targets, nil
}

func verify(ctx context.Context, env *cli.Env, paths []string) error {
	targets, err := find(paths)
	if err != nil {
		return err
	}
	var total int64
	for _, t := range targets {
		total += t.Bytes()
	}
	progress := env.Progress("Bytes verified", total)
	r, err := inspect.Verify(ctx, targets, progress.Add)
	if progress.Done(); err != nil {
		return err
	}
	if err := env.Print(r, func(p *cli.Page) { reportPage(p, r) }); err != nil || r.Sound() {
		return err
	}
	return cli.Exit(1)
}

func reportPage(p *cli.Page, r *inspect.Report) {
	for i, f := range r.Findings {
		colour := cli.Warn
		if f.Severity == inspect.Damage {
			colour = cli.Bad
		}
		p.Line("%s: %s", colour(string(f.Severity)), f.Place())
		p.Line("  %s", f.Problem)
		if i+1 == len(r.Findings) || r.Findings[i+1].Remedy != f.Remedy {
			p.Line("  %s", f.Remedy)
			p.Line("")
		}
	}
	verdict := cli.Good("sound")
	if !r.Sound() {
		verdict = cli.Bad("not sound")
	}
	p.Table("result", "findings", "partitions", "segments", "batches", "records", "size").
		Row(verdict, len(r.Findings), r.Partitions, r.Segments, r.Batches, r.Records, balance.Bytes(r.Bytes))
}
