// Package logfile implements "chronik log", which dumps, verifies and repairs a node's files without a cluster.
//
// It has the flags and the output. Package inspect reads the files, and package repair changes them.
package logfile

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/logfile/inspect"
)

const description = `It reads the files of chronik or of Apache Kafka on this machine. A PATH is a log segment
(.log), a partition's directory or a data directory. Nothing is written or locked, so
the node may be running.`

const verifyDescription = `Read every batch and record to find corruption. This checks CRCs, the order of offsets and leader
epochs, the indexes, snapshots and offset files, and that nothing that was fsynced is missing.

  damage   records or metadata are lost or corrupt in this replica
  warning  a file is corrupt but can be rebuilt, or it cannot be read
  note     something unusual that may be harmless

The exit code is 1 after damage or a warning.

` + description

// Command returns "chronik log".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "log", Short: "Dump, verify and repair log segments on disk, without a cluster"}
	c.AddCommand(dumpCommand(env), repairCommand(env), &cobra.Command{
		Use: "verify PATH...", Short: "Find corruption in a node's log files", Long: verifyDescription,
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
	progress.Done()
	if err != nil {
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
	result := cli.Good("sound")
	if !r.Sound() {
		result = cli.Bad("not sound")
	}
	p.Table("result", "findings", "partitions", "segments", "batches", "records", "size").
		Row(result, len(r.Findings), r.Partitions, r.Segments, r.Batches, r.Records, printable.Bytes(r.Bytes))
}
