package mirror

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// copyPlanPage prints the plan of a reversal that produces the records to the old side.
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
func (o *reverseFlags) reopenTopics(cmd *cobra.Command, env *cli.Env) error {
	names, err := runWithProgress(cmd, env, func(c mirrors.Client) ([]string, error) {
		return reverse.Reopen(cmd.Context(), c, o.Mirror)
	})
	if err == nil {
		env.Notef("These topics accept writes again: %s.", joinNames(names))
	}
	return err
}
