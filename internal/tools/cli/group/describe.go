package group

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/tools/cli"
)

func describeCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "describe GROUP",
		Short: "Show a group's members, its offset and lag in each partition, and what holds it up",
		Long: `Show a group's members, and its offset and lag in each partition. If a record has waited for a
minute or so, the command also says why: the group is stuck, too slow, stopped or catching up.
It then names the partition, and the offset of the next record.`,
		Example:           "  chronik group describe billing",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		RunE:              connected(env, session.describe),
	}
}

// description is the output of "chronik group describe".
type description struct {
	*groups.Summary
	Members    []groups.MemberSummary `json:"members"`
	Partitions insight.Lag            `json:"partitions"`
	groups.Explanation
}

func (s session) describe(ctx context.Context, args []string) error {
	g, err := s.groups.Find(ctx, args[0])
	if err != nil {
		return err
	}
	membership, err := s.groups.Describe(ctx, g)
	if err != nil {
		return fmt.Errorf("describe group %q: %w", g.Group, err)
	}
	explanation := s.groups.Explain(ctx, g, membership.Members)
	d := description{g, []groups.MemberSummary{}, g.Lag, explanation}
	for _, m := range membership.Members {
		d.Members = append(d.Members, m.MemberSummary)
	}
	var found groups.Settings
	if g.Type == groups.Share && s.env.Format() == cli.Table {
		found, _ = s.groups.Settings(ctx, g.Group) // they take a right of their own
	}
	return s.env.Print(d, func(p *cli.Page) {
		d.page(p)
		for _, sentence := range waitsOf(found) {
			p.Line("%s", sentence)
		}
		s.explain(p, explanation)
		s.diagnose(p, g)
	})
}

func (d description) page(p *cli.Page) {
	records, age := d.Format()
	p.Field("group", d.Group)
	p.Field("type", d.Type)
	p.Field("state", d.State)
	if d.Diagnosis.Verdict != "" {
		p.Field("diagnosis", verdictOf(d.Diagnosis))
	}
	p.Field("coordinator", d.Coordinator)
	p.Field("members", len(d.Members))
	p.Field("lag", records)
	p.Field("age", age)
	if d.Waiting > 0 {
		p.Field("waiting", d.Waiting)
	}
	owners := make(map[model.TopicPartition][]string)
	if len(d.Members) > 0 {
		rows := p.Table("member", "instance", "client", "host", "assigned")
		for _, m := range d.Members {
			var assigned []string
			for _, topic := range slices.Sorted(maps.Keys(m.Assigned)) {
				var numbers []string
				for _, n := range slices.Sorted(slices.Values(m.Assigned[topic])) {
					at := model.TopicPartition{Topic: topic, Partition: model.Partition(n)}
					owners[at], numbers = append(owners[at], m.ClientID+m.Host), append(numbers, strconv.Itoa(int(n)))
				}
				assigned = append(assigned, topic+":"+strings.Join(numbers, ","))
			}
			rows.Row(m.Member, orDash(m.Instance), m.ClientID, m.Host, strings.Join(assigned, " "))
		}
	}
	if len(d.Partitions) > 0 {
		rows := p.Table("topic", "partition", "offset", "end", "lag", "age", "consumer")
		for _, l := range d.Partitions {
			records, age := l.Format()
			var offset any = l.Offset
			if l.Uncommitted() {
				offset = "-"
			}
			if l.Changelog {
				offset = "changelog"
			}
			rows.Row(l.Topic, l.Partition, offset, orDash(l.End), records, age,
				owners[model.TopicPartition{Topic: l.Topic, Partition: l.Partition}])
		}
	}
}

func verdictOf(d insight.Diagnosis) any {
	if d.Alarm {
		return cli.Warn(d.Verdict.Words())
	}
	return d.Verdict.Words()
}

// diagnose adds why the group is behind, and for a stuck group the commands that show and skip its next record.
func (s session) diagnose(p *cli.Page, g *groups.Summary) {
	d := g.Diagnosis
	if d.Verdict == "" {
		return
	}
	p.Line("The group is %s. %s", verdictOf(d), d.Evidence)
	if d.Remedy != "" {
		p.Line("  %s", d.Remedy)
	}
	if d.Verdict != insight.Stuck {
		return
	}
	p.Line("  To see the record:")
	p.Line("    %s", s.env.Suggest(g.ShowRecord()))
	if g.Type != groups.Share { // a reset would have its acknowledged records delivered again
		p.Line("  The cause may be the record before it: by default, librdkafka commits a record before it is processed.")
		p.Line("  If the record shown is the cause and may be skipped, stop the consumers and run:")
		p.Line("    %s", s.env.Suggest(g.SkipRecord()))
	}
}

// explain adds the notes, and each transaction that blocks the group with the command that aborts it.
func (s session) explain(p *cli.Page, e groups.Explanation) {
	if e.ChangelogNote != "" {
		p.Line("%s", e.ChangelogNote)
	}
	for _, note := range e.Notes {
		p.Line("%s", cli.Warn(note))
	}
	var commands []string
	first, places := make(map[string]transactions.OpenTransaction), make(map[string][]transactions.Place)
	for _, h := range e.BlockedBy {
		command := s.env.Suggest(h.AbortCommand())
		if places[command] == nil {
			commands, first[command] = append(commands, command), h
		}
		places[command] = append(places[command], h.Place)
	}
	for _, command := range commands {
		h, waiting := first[command], "In "+survey.Some(places[command])+" consumers with isolation.level=read_committed wait for"
		if h.Hangs {
			p.Line("%s a transaction of producer %d that no coordinator knows, unless ACLs hide its id from you.",
				cli.Bad(waiting), *h.ProducerID)
			p.Line("  It stays open until you abort it:")
		} else {
			p.Line("%s the open transaction %q.", cli.Warn(waiting), *h.ID)
			p.Line("  It is %s old, and ends when its producer commits or after %s. If the producer is stuck or gone, abort it:",
				millis(*cmp.Or(h.AgeMs, new(int64))), millis(int64(*h.TimeoutMs)))
		}
		p.Line("    %s", command)
	}
}

func millis(n int64) time.Duration {
	return (time.Duration(n) * time.Millisecond).Round(100 * time.Millisecond)
}
