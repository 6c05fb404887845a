package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const reverseDescription = `Bring what this cluster has taken since the promotion to the mirror's source, the old side. The
command shows its plan, and asks. After an interruption, run it again; it goes on where it was.
It connects to both clusters, and needs ALTER on those that are chronik.

If the old side is chronik, it becomes a mirror of this cluster with the same name, and this
cluster's mirror is deleted. Records that only the old side has are saved to --save, where
chronik log dump reads them, and then cut. Clients stay here until you promote the old side.

If it is Kafka, the new records are copied there while clients still write. Then the topics here
are closed to writes, the rest is copied, and the groups' offsets are committed at Kafka. Stop the
consumers first, and restart all clients with Kafka's address afterwards. Records keep their offsets,
unless others have written to Kafka meanwhile, or over 10,000 offsets of a partition are compacted,
deleted or aborted. Groups' offsets are then translated exactly. Only committed records are copied.`

// reverseFlags holds the flags of "chronik mirror reverse".
type reverseFlags struct {
	reverse.Options
	source                      []string
	sourceConfig, addressConfig string
	dryRun, reopen              bool
}

// reversed is the command's JSON. Result is missing after --dry-run.
type reversed struct {
	Plan   reverse.Plan    `json:"plan"`
	Result *reverse.Result `json:"result,omitempty"`
}

func reverseCommand(env *cli.Env) *cobra.Command {
	var o reverseFlags
	c := &cobra.Command{
		Use: "reverse NAME", Short: "Go back after a promotion: bring the new records to the old side", Long: reverseDescription,
		Example: "  chronik mirror reverse old --dry-run\n  chronik mirror reverse old --source-config old.properties --yes",
		Args:    named, ValidArgsFunction: completeMirrors(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Mirror = args[0]
			if !o.reopen {
				return o.run(cmd.Context(), env)
			}
			names, err := run(cmd, env, func(c mirrors.Client) ([]string, error) { return reverse.Reopen(cmd.Context(), c, o.Mirror) })
			if err == nil {
				env.Notef("These topics take writes again: %s.", some(names))
			}
			return err
		},
	}
	f := c.Flags()
	f.StringSliceVar(&o.source, "source", nil, "`host:port,...` of the old side (default: the mirror's source)")
	f.StringVar(&o.sourceConfig, "source-config", "", "`file` of Kafka client properties for the old side")
	f.StringSliceVar(&o.ExcludedTopics, "exclude-topics", nil, "leave out the topics that match these regular `expressions`")
	f.StringSliceVar(&o.Address, "address", nil, "`host:port,...` at which a chronik old side reaches this cluster (default: its nodes')")
	f.StringVar(&o.addressConfig, "address-config", "", "`file` of Kafka client properties with which it logs in here")
	f.StringVar(&o.Save, "save", "", "`directory` for the records that are cut from it (default: NAME-cut)")
	f.BoolVar(&o.Copy, "copy", false, "copy the records as to Kafka, even if the old side is chronik")
	f.BoolVar(&o.Translate, "translate", false, "write no transaction markers to Kafka to keep offsets; faster for transactional topics")
	f.BoolVar(&o.reopen, "reopen", false, "only make the topics writable again that a copy to Kafka has closed")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the plan, and change nothing")
	c.MarkFlagsMutuallyExclusive("reopen", "dry-run")
	return c
}

// resolve completes the options from the flags and the files that they name.
func (o *reverseFlags) resolve(ctx context.Context, env *cli.Env) error {
	login, servers, err := source.Resolve(o.sourceConfig)
	if len(o.source) > 0 {
		servers = o.source
	}
	if err == nil && len(servers) == 0 {
		if servers, err = storedSource(ctx, env, o.Mirror); err != nil {
			return err
		}
	}
	if err == nil {
		o.Old, err = source.Options(servers, login)
	}
	if err != nil {
		return fmt.Errorf("--source-config: %w", err)
	}
	o.Old.Origin, o.Old.Timeout, o.Save = "the old side at", env.Timeout(), cmp.Or(o.Save, o.Mirror+"-cut")
	if o.Login, servers, err = source.Resolve(o.addressConfig); err != nil {
		return fmt.Errorf("--address-config: %w", err)
	}
	if len(o.Address) == 0 {
		o.Address = servers
	}
	o.Promoted, err = env.Options()
	return err
}

func storedSource(ctx context.Context, env *cli.Env, mirror string) ([]string, error) {
	c, err := env.Connect(ctx)
	if err != nil {
		return nil, err
	}
	status, err := mirrors.Client{Cluster: c}.Status(ctx, mirror)
	if err != nil {
		return nil, err
	}
	return status.Spec.Source, nil
}

func (o *reverseFlags) run(ctx context.Context, env *cli.Env) error {
	if err := o.resolve(ctx, env); err != nil {
		return err
	}
	step, shown := "", env.Progress("connecting", 0)
	stop := func() { shown.Done(); step = "" }
	defer stop()
	o.Progress = func(next string, done, total int64) {
		if next != step {
			shown.Done()
			step, shown = next, env.Progress(next, total)
		}
		shown.Set(done, total)
	}
	r, err := reverse.Prepare(ctx, o.Options)
	stop()
	if err != nil {
		return err
	}
	defer r.Close()
	if o.dryRun || env.Format() == cli.Table {
		if err := env.Print(reversed{Plan: r.Plan}, func(p *cli.Page) { o.planPage(p, r.Plan) }); err != nil || o.dryRun {
			return err
		}
	}
	question := fmt.Sprintf("Make %s a read-only mirror of this cluster?", some(r.Plan.Old))
	if r.Plan.Copy != nil {
		question = fmt.Sprintf("Copy the new records to %s, and close %d topics here to writes?", some(r.Plan.Old), len(r.Plan.Copy.Topics))
	}
	if err := env.Confirm(question); err != nil {
		return err
	}
	result, err := r.Run(ctx)
	stop()
	if err != nil {
		return err
	}
	if err := env.Print(reversed{r.Plan, result}, func(p *cli.Page) { resultPage(p, r.Plan, result) }); err != nil {
		return err
	}
	if slices.ContainsFunc(result.Groups, func(g copyback.Group) bool { return g.Problem != "" }) {
		env.Notef("All records are copied, but some groups need attention.")
	}
	return nil
}

func (o *reverseFlags) planPage(p *cli.Page, plan reverse.Plan) {
	if plan.Copy != nil {
		copyPlanPage(p, plan.Copy)
	} else {
		f := plan.Follow
		p.Field("New source", f.Address)
		p.Field("Topics that go on", some(f.Kept))
		p.Field("New topics", some(f.New))
		if len(f.Cuts) == 0 {
			p.Line("The old side has no records that this cluster lacks.")
		} else {
			rows := p.Table("topic", "partition", "cut from", "offsets")
			for _, c := range f.Cuts {
				rows.Row(c.Topic, c.Partition, c.From, c.To-c.From)
			}
			p.Line("Only the old side has these records. They are saved to %s, and then cut.", o.Save)
		}
	}
	leftOutLines(p, plan.LeftOut)
}

func copyPlanPage(p *cli.Page, plan *copyback.Plan) {
	rows := p.Table("topic", "partitions", "new partitions", "records", "size", "offsets")
	for _, t := range plan.Topics {
		rows.Row(t.Topic, t.Partitions, t.NewPartitions, t.Records, printable.Bytes(t.Bytes), offsetsCell(t.Translated == ""))
	}
	for _, t := range plan.Topics {
		if t.Translated != "" {
			p.Line("%s %s: %s.", cli.Warn("Translated:"), t.Topic, t.Translated)
		}
		if t.Strays > 0 {
			p.Line("%s %s has %d offsets at Kafka that this cluster lacks. They stay, before the copied records; "+
				"a group that has read new records here skips them.", cli.Warn("Stray writes:"), t.Topic, t.Strays)
		}
		if t.NewTimestamps {
			p.Line("%s %s has message.timestamp.type=LogAppendTime at Kafka.", cli.Warn("New timestamps:"), t.Topic)
		}
	}
}

func offsetsCell(same bool) cli.Cell {
	if same {
		return cli.Good("same")
	}
	return cli.Warn("translated")
}

func resultPage(p *cli.Page, plan reverse.Plan, r *reverse.Result) {
	if plan.Copy == nil {
		for _, c := range r.Cuts {
			p.Line("Saved offsets %d to %d of %s-%d in %s", c.From, c.To-1, c.Topic, c.Partition, c.File)
		}
		p.Line("The old side follows this cluster. Watch it with: chronik mirror status %s --brokers %s", plan.Mirror, plan.Old[0])
		return
	}
	p.Line("")
	rows := p.Table("topic", "records copied", "offsets")
	for _, t := range r.Topics {
		rows.Row(t.Topic, t.Records, offsetsCell(t.SameOffsets))
	}
	if len(r.Groups) > 0 {
		rows = p.Table("group", "offsets committed", "problem")
	}
	for _, g := range r.Groups {
		rows.Row(g.Group, g.Offsets, cli.Warn(g.Problem))
	}
	if slices.ContainsFunc(r.Topics, func(t copyback.Result) bool { return !t.SameOffsets }) {
		p.Line("For offsets that are kept outside Kafka, topic %s says where each record has gone.", r.Journal)
	}
	p.Line("The topics here are closed. Restart the clients with the address %s.", some(plan.Old))
}
