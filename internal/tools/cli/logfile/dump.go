package logfile

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"slices"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/logfile/inspect"
)

const dumpDescription = `Print one line for each record batch, including transaction markers and aborted records, which
consumers never see. JSON and YAML have one document per batch, with keys and values in base64.
Corruption is reported on standard error; the dump continues after it, and then exits with 1.
The newest batches of a node that runs or has crashed may be only in the journal of its data
directory. The dump includes them, as long as the partition's directory is in its place.

` + description

// dump is one run of "chronik log dump".
type dump struct {
	env                *cli.Env
	records, committed bool
	from, to           int64

	scanner inspect.Scanner
	filter  record.CommittedFilter // of the current log, for --committed
	out     *bufio.Writer          // for tables, which are too long for a Page
	headed  string                 // the segment whose heading was printed last
	damaged bool
}

func dumpCommand(env *cli.Env) *cobra.Command {
	d := &dump{env: env}
	c := &cobra.Command{
		Use: "dump PATH...", Short: "Print the record batches in log segments", Long: dumpDescription,
		Example: "  chronik log dump ./data/orders-0\n  chronik log dump ./data/orders-0 --records --from 100 --to 110",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, paths []string) error {
			if !cmd.Flags().Changed("to") {
				d.to = math.MaxInt64
			}
			if d.from < 0 || d.to < d.from {
				return cli.Usagef("--from must be at least 0, and at most --to")
			}
			return d.run(cmd.Context(), paths)
		},
	}
	c.Flags().BoolVarP(&d.records, "records", "r", false, "print the records too")
	c.Flags().BoolVar(&d.committed, "committed", false, "leave out transaction markers, and the records of aborted or open transactions")
	c.Flags().Int64Var(&d.from, "from", 0, "the first `offset` to print")
	c.Flags().Int64Var(&d.to, "to", 0, "the last `offset` to print (default: the end)")
	return c
}

func (d *dump) run(ctx context.Context, paths []string) error {
	targets, err := find(paths)
	if err != nil {
		return err
	}
	d.out = bufio.NewWriter(d.env.Out)
	for _, t := range targets {
		for _, f := range slices.Concat(t.Unlisted, t.AddJournal()) {
			d.reportDamage("%s: %s", f.Path, f.Problem)
		}
		for _, l := range t.Logs {
			if d.committed {
				d.filter = record.NewCommittedFilter(d.uncommitted(ctx, l))
			}
			for _, s := range l.Segments {
				if err := cmp.Or(d.segment(ctx, s), d.out.Flush()); err != nil {
					return err
				}
			}
		}
	}
	if d.damaged {
		return errors.New("some of it cannot be read; chronik log verify says what to do")
	}
	return nil
}

// uncommitted returns a log's aborted and open transactions. It skips damage, which the dump then reports.
func (d *dump) uncommitted(ctx context.Context, l inspect.Log) (all []record.Aborted) {
	open := record.OpenTransactions{}
	for _, s := range l.Segments {
		for p, err := range d.scanner.Pieces(ctx, s) {
			if err != nil || p.Batch == nil {
				continue
			}
			if t := open.Add(p.Batch); t.Records > 0 && p.Batch.Aborts() {
				all = append(all, record.Aborted{ProducerID: p.Batch.ProducerID(), FirstOffset: t.First})
			}
		}
	}
	for id, t := range open {
		all = append(all, record.Aborted{ProducerID: id, FirstOffset: t.First})
	}
	return all
}

// reportDamage prints a problem to standard error, and makes the command fail at the end.
func (d *dump) reportDamage(format string, args ...any) {
	_ = d.out.Flush() // keeps the order on a terminal; the next Flush returns the error again
	d.env.Notef(format, args...)
	d.damaged = true
}

// wants reports whether the offsets [first, last] overlap --from and --to.
func (d *dump) wants(first, last model.Offset) bool {
	return int64(last) >= d.from && int64(first) <= d.to
}

func (d *dump) segment(ctx context.Context, s inspect.Segment) error {
	if !d.committed && !d.wants(s.Base, s.Limit-1) { // the filter needs every marker
		return nil
	}
	for p, err := range d.scanner.Pieces(ctx, s) {
		switch {
		case ctx.Err() != nil, errors.Is(err, fs.ErrNotExist): // retention may have deleted it
			return ctx.Err()
		case err != nil:
			d.reportDamage("%s: %v", s.Path, err)
		case p.Batch == nil:
			d.reportDamage("%s, byte %d: %s", s.Path, p.Position, p.Problem())
		case int64(p.Batch.BaseOffset()) > d.to:
			return nil
		case d.committed && !d.filter.Admits(p.Batch):
		case d.wants(p.Batch.BaseOffset(), p.Batch.LastOffset()):
			if err := d.print(d.describe(s.Path, p)); err != nil {
				return err
			}
		}
	}
	return nil
}
