package mirror

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const reverseDescription = `Prepare the way back after a promotion or a failover: copy the records that were produced here since
then to the former source. The former source is called the old side.

The command shows its plan, and asks for confirmation. If it is interrupted, run it again. It
connects to both clusters, and needs ALTER on each chronik cluster. This command is a preview: it is
tested and will keep working, but rehearse it on a copy first.

By default, the command takes the mirror's topics, and the topics that were created since the
promotion. --topics selects some of them. A mirrored topic must have been promoted.

If the old side is chronik, the mirror changes direction:
  - The old side gets a mirror of this cluster, with the same name. This cluster's mirror is
    deleted once its last topic is reversed.
  - Records that only the old side has are saved on the old side's nodes, and then removed.
    Transactions that only the old side has committed are aborted. The command prints how to
    read the saved records, and which groups' offsets are reset.
  - The old side keeps its other records and its own retention. Of the deletions in this
    cluster, only DeleteRecords and tombstones reach the old side.
  - Clients stay on this cluster until you promote the old side.

If the old side is Kafka, stop the consumers first. The command copies the new committed records
while the producers go on. Then it closes the topics here to writes, copies the remaining records,
and commits the groups' offsets at Kafka. Afterwards, restart all clients with Kafka's address.

Records keep their offsets at Kafka, with two exceptions: other producers have written to Kafka
since the promotion, or over 10,000 offsets of a partition are compacted, deleted or aborted. The
groups' offsets are then translated, so that consumers resume at the same record.`

// reverseFlags holds the flags of "chronik mirror reverse".
type reverseFlags struct {
	reverse.Options
	source                      []string
	sourceConfig, addressConfig string
	dryRun, reopen              bool
}

// reverseOutput is the command's JSON output. Result is omitted with --dry-run.
type reverseOutput struct {
	Plan    reverse.Plan    `json:"plan"`
	Account loss.Account    `json:"account"`
	Result  *reverse.Result `json:"result,omitempty"`
}

func reverseCommand(env *cli.Env) *cobra.Command {
	var o reverseFlags
	cmd := &cobra.Command{
		Use: "reverse NAME", Short: "Copy records produced since the promotion back to the source (preview)", Long: reverseDescription,
		Example: "  chronik mirror reverse old --dry-run\n  chronik mirror reverse old --topics orders --dry-run\n  chronik mirror reverse old --source-config old.properties --yes",
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.source, "source", nil, "`host:port,...` of the old side (default: the mirror's source)")
	f.StringVar(&o.sourceConfig, "source-config", "", "`file` of Kafka client properties for the old side")
	f.StringSliceVar(&o.Topics, "topics", nil, "reverse only the topics with these `names`; the others go on as they are")
	f.StringSliceVar(&o.ExcludedTopics, "exclude-topics", nil, "leave out the topics that match these regular `expressions`")
	f.StringSliceVar(&o.Address, "address", nil,
		"`host:port,...` at which a chronik old side reaches this cluster (default: all nodes)")
	f.StringVar(&o.addressConfig, "address-config", "",
		"`file` of Kafka client properties with which a chronik old side connects to this cluster")
	f.StringVar(&o.Save, "save", "", "`directory` for a copy of the records that a chronik old side loses (default: NAME-cut, if writable)")
	f.BoolVar(&o.Copy, "copy", false, "produce the records to the old side as if it were Kafka, even if it is chronik")
	f.BoolVar(&o.Translate, "translate", false,
		"translate offsets instead of preserving them at Kafka; faster for transactional topics")
	f.BoolVar(&o.DeleteRecords, "delete-records", false,
		"when copying to Kafka, also delete the records there that are below this cluster's log start offsets")
	f.BoolVar(&o.reopen, "reopen", false, "give up an unfinished reversal, or a copy to Kafka: the topics stay here")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the plan, and change nothing")
	acceptFlag(cmd, &o.Accept)
	cmd.MarkFlagsMutuallyExclusive("reopen", "dry-run")
	return withAction(env, cmd, func(c call) error {
		if err := o.resolve(c); err != nil {
			return err
		}
		if o.reopen {
			return o.reopenTopics(c)
		}
		return o.run(c)
	})
}

// resolve completes the options from the flags and the files that they name.
func (o *reverseFlags) resolve(c call) error {
	o.Mirror = c.name
	login, servers, err := source.Resolve(o.sourceConfig)
	if len(o.source) > 0 {
		servers = o.source
	}
	if err == nil && len(servers) == 0 {
		status, err := c.status()
		if err != nil {
			return err
		}
		servers = status.Spec.Source
	}
	if err == nil {
		o.Old, err = source.Options(servers, login)
	}
	if err != nil {
		return fmt.Errorf("--source-config: %w", err)
	}
	o.Old.Origin = "the old side at"
	o.Old.Timeout = c.Timeout()
	o.Save, o.SaveByDefault = cmp.Or(o.Save, o.Mirror+"-cut"), o.Save == ""
	if o.Login, servers, err = source.Resolve(o.addressConfig); err != nil {
		return fmt.Errorf("--address-config: %w", err)
	}
	if len(o.Address) == 0 {
		o.Address = servers
	}
	o.Promoted, err = c.Options()
	return err
}

// run plans the reversal, prints the plan, asks for confirmation, and executes the plan.
func (o *reverseFlags) run(c call) error {
	steps := c.Steps("connecting")
	o.Progress = steps.Show
	r, err := reverse.Prepare(c.ctx, o.Options)
	steps.Done()
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.Check(); err != nil && !o.dryRun { // before the plan, which would read like a result
		return err
	}
	if o.dryRun || c.Format() == cli.Table {
		if err := c.Print(reverseOutput{Plan: r.Plan, Account: r.Plan.Account}, func(p *cli.Page) { o.planPage(p, r.Plan) }); err != nil || o.dryRun {
			return err
		}
	}
	question := fmt.Sprintf("Make these topics read-only at %s, as a mirror of this cluster?", joinNames(r.Plan.Old))
	if r.Plan.Copy != nil {
		question = fmt.Sprintf("Copy the new records to %s, and close %d topics here to writes?", joinNames(r.Plan.Old),
			len(r.Plan.Copy.Topics))
	}
	unseen := r.Plan.Account
	if c.Format() == cli.Table { // the plan has shown it
		unseen = nil
	}
	if err := c.ConfirmLoss(unseen, question); err != nil {
		return err
	}
	planned := r.Plan.Account
	result, err := r.Run(c.ctx)
	steps.Done()
	if err != nil {
		return err
	}
	err = c.Print(reverseOutput{r.Plan, r.Plan.Account, result}, func(p *cli.Page) {
		if !reflect.DeepEqual(planned, r.Plan.Account) { // the old side has changed since the plan
			p.Account(r.Plan.Account)
		}
		resultPage(p, r.Plan, result)
	})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(result.Groups, func(g copyback.Group) bool { return g.Problem != "" }) {
		c.Notef("All records are copied, but some groups need attention.")
	}
	return nil
}

func (o *reverseFlags) planPage(p *cli.Page, plan reverse.Plan) {
	if plan.Copy != nil {
		copyPlanPage(p, plan.Copy)
	} else {
		followPlanPage(p, plan.Follow)
	}
	if len(o.Topics) == 0 { // otherwise the operator has chosen
		staying := byReason(plan.Staying)
		slices.SortFunc(staying, func(a, b loss.Entry) int { return cmp.Compare(a.Reason, b.Reason) })
		for _, t := range staying {
			p.Line("Stays as it is: %s: %s.", t.Name, t.Reason)
		}
	}
	p.Account(plan.Account)
}

func followPlanPage(p *cli.Page, f *reverse.FollowPlan) {
	p.Field("New source", f.Address)
	p.Field("Existing topics", joinNames(f.Kept))
	p.Field("New topics", joinNames(f.New))
	if len(f.Truncations) == 0 {
		p.Line("The old side has no records that this cluster lacks in these topics.")
	} else {
		rows := p.Table("topic", "partition", "truncate from", "offsets")
		for _, c := range f.Truncations {
			rows.Row(c.Topic, c.Partition, c.From, c.To-c.From)
		}
		p.Line("The old side saves the records at these offsets, and truncates them.")
	}
	for _, r := range f.Restarts {
		cause := fmt.Sprint("begins at offset ", r.Start, " or later here")
		if r.Compacted {
			cause = "cannot go on from the common point, as after compaction"
		}
		p.Line("%s-%d %s, so the old side copies it anew, in place of any records that it has.", r.Topic, r.Partition, cause)
	}
	if len(f.OwnHistory) > 0 {
		p.Line("The old side keeps older records or another retention than this cluster in: %s.", joinNames(f.OwnHistory))
	}
	offsetChangesPage(p, f.Offsets)
	if !f.Last {
		p.Line("This cluster's mirror goes on for its other topics.")
	}
}

// offsetChangesPage prints what becomes of the old side's offsets that are ahead of this cluster's.
func offsetChangesPage(p *cli.Page, changes []mirrorjob.OffsetChange) {
	if len(changes) == 0 {
		return
	}
	rows := p.Table("group", "topic", "partition", "offset on the old side", "becomes")
	for _, c := range changes {
		becomes := cli.Warn(fmt.Sprint(c.To))
		switch {
		case c.Stays:
			becomes = cli.Good(fmt.Sprint(c.To, " (the group never moved, and stays)"))
		case c.To == model.NoOffset:
			becomes = cli.Warn("deleted")
		}
		rows.Row(c.Group, c.Topic, c.Partition, c.From, becomes)
	}
}

func resultPage(p *cli.Page, plan reverse.Plan, r *reverse.Result) {
	if plan.Copy != nil {
		copyResultPage(p, plan, r)
		return
	}
	if len(r.Saved) > 0 {
		p.Line("The lost records are saved until you delete the files. Without --committed, these commands show aborted ones too.")
	}
	for _, s := range r.Saved {
		read := func(path string) string {
			return printable.Command("chronik log dump --records --committed -- %s", path)
		}
		if s.Path != "" {
			p.Line("  %s-%d, on the old side's node %d: %s", s.Topic, s.Partition, s.Node, read(s.Path))
		}
		if s.Copy != "" {
			p.Line("  %s-%d, on this machine: %s", s.Topic, s.Partition, read(s.Copy))
		}
	}
	if !slices.Equal(r.Offsets, plan.Follow.Offsets) {
		offsetChangesPage(p, r.Offsets)
	}
	p.Line("The old side follows this cluster. Watch it with: %s", printable.Command("chronik mirror status %s --brokers %s", plan.Mirror, plan.Old[0]))
}

// copyPlanPage prints the plan of a reversal that produces the records to the old side.
func copyPlanPage(p *cli.Page, plan *copyback.Plan) {
	rows := p.Table("topic", "partitions", "new partitions", "records", "size", "offsets")
	for _, t := range plan.Topics {
		rows.Row(t.Topic, t.Partitions, t.NewPartitions, t.Records, printable.Bytes(t.Bytes), offsetsCell(t.Translated == ""))
	}
	for _, t := range plan.Topics {
		warn := func(applies bool, label, text string) {
			if applies {
				p.Line("%s %s%s.", cli.Warn(label), t.Topic, text)
			}
		}
		warn(t.Translated != "", "Translated:", ": "+t.Translated)
		warn(t.Strays > 0, "Stray writes:",
			fmt.Sprintf(" has %d offsets at Kafka that this cluster lacks. They stay, before the copied records", t.Strays))
		warn(t.Tombstones > 0, "Erased keys:", fmt.Sprintf(" gets tombstones for %d keys that are erased here", t.Tombstones))
		warn(t.DeletesRecords, "Deleted records:", " loses the records at Kafka that are deleted here")
		warn(t.NewTimestamps, "New timestamps:", " has message.timestamp.type=LogAppendTime at Kafka")
	}
	var groups []string
	for _, g := range plan.Groups {
		if g.Offsets > 0 {
			groups = append(groups, g.Group)
		}
	}
	if len(groups) > 0 {
		p.Line("These groups get new offsets at Kafka: %s.", joinNames(groups))
	}
	rounded := func(seconds float64) time.Duration { return time.Duration(math.Ceil(seconds)) * time.Second }
	p.Line("The copy takes about %s.", rounded(plan.Seconds))
	if plan.Seconds > 2*plan.TranslatedSeconds {
		p.Line("With --translate it takes about %s, but records get other offsets.", rounded(plan.TranslatedSeconds))
	}
}

func offsetsCell(same bool) cli.Cell {
	if same {
		return cli.Good("same")
	}
	return cli.Warn("translated")
}

// copyResultPage prints the result of such a reversal.
func copyResultPage(p *cli.Page, plan reverse.Plan, r *reverse.Result) {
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
		p.Line("For offsets that are kept outside Kafka, topic %s maps each record to its new offset.", r.Journal)
	}
	p.Line("The topics here are closed. Restart the clients with the address %s.", joinNames(plan.Old))
}

// reopenTopics runs --reopen.
func (o *reverseFlags) reopenTopics(c call) error {
	r, err := reverse.Reopen(c.ctx, o.Options)
	if err != nil {
		return err
	}
	return c.Print(r, func(p *cli.Page) {
		p.Line("These topics accept writes again: %s.", joinNames(r.Topics))
		for _, e := range r.Staying {
			p.Line("%s %s %s: %s.", cli.Warn("Cannot be undone:"), e.Kind, e.Name, e.Reason)
		}
		for _, e := range r.Failed {
			p.Line("%s %s %s: %s.", cli.Warn("Not undone:"), e.Kind, e.Name, e.Reason)
		}
		if o.Accept.Require(r.Failed) != nil {
			p.Line("The status warns until the command has undone these, or is run with --accept all.")
		}
	})
}
