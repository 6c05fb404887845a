package mirror

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const promoteDescription = `Make mirrored topics writable. The command waits until the source is idle: no writes, no new
offset commits and no open transactions. It then copies the last records and offsets, and returns
when all leaders accept writes. Point the clients to this cluster after that.

Stop the source's producers first, or block them with --fence. The fence lowers the topics'
max.message.bytes at the source to the size of a transaction marker, so only a single record of up
to 10 bytes is still accepted. On topics that have ACLs, it also denies WRITE to all users.
Consumers are not affected.

The command prints what will be lost. If this cluster's own retention has deleted records that the
source still has, the command asks first. The following losses are called exceptions, and the
command changes nothing unless you accept them with --accept:
  - a topic, a schema or a group's offsets were not copied
  - the mirror has skipped records
  - a group would skip or repeat records in this cluster
  - the source has removed a user, or a member of a group of users, that this cluster still has
--dry-run lists the exceptions. If the source has deleted a topic, the copy keeps all its records.

After --timeout (one minute by default), the promotion is rolled back: the fence is lifted, and
mirroring continues. If the command is interrupted, run it again.

With --groups, no topic is promoted. The command waits until these groups have no members at the
source, and copies their offsets one last time. Their consumers can then read from this cluster.
If you also give --topics, only the groups' offsets in those topics are moved.`

func promoteCommand(env *cli.Env) *cobra.Command {
	var request mirrorjob.Promote
	var idle time.Duration
	cmd := &cobra.Command{
		Use: "promote NAME", Short: "Make a mirror's topics writable, once the source is idle", Long: promoteDescription,
		Example: "  chronik mirror promote old --dry-run\n  chronik mirror promote old --fence\n" +
			"  chronik mirror promote old --topics orders,payments\n" +
			"  chronik mirror promote old --groups billing",
	}
	cmd.Flags().StringSliceVar(&request.Topics, "topics", nil, "promote only the topics with these `names`")
	cmd.Flags().StringSliceVar(&request.Groups, "groups", nil, "move only the groups with these `ids`, and no topic")
	cmd.Flags().BoolVar(&request.Fence, "fence", false, "make the source refuse writes to the topics")
	cmd.Flags().DurationVar(&idle, "idle", 0, "how long the source must be idle (default 1s, or 500ms with --fence)")
	cmd.Flags().BoolVar(&request.DryRun, "dry-run", false, "show the plan and its exceptions, and change nothing")
	acceptFlag(cmd, &request.Accept)
	cmd.MarkFlagsMutuallyExclusive("groups", "fence")
	return withAction(env, cmd, func(c call) error {
		given := cmd.Flags().Changed
		switch {
		case given("idle") && idle < time.Millisecond:
			return cli.Usagef("--idle must be at least 1ms")
		case given("timeout"):
			request.TimeoutMs = max(env.Timeout().Milliseconds(), 1)
		}
		request.IdleMs = idle.Milliseconds()
		first := request // it promotes at once if there is nothing to ask about
		first.Ask = !request.DryRun
		page := func(p *cli.Page, r *mirrorjob.PromoteResult) { promotePage(p, c.name, request, r) }
		return runPlanned(c, mirrorjob.Request{Promote: &first}, mirrorjob.Request{Promote: &request}, page,
			func(r *mirrorjob.PromoteResult) (bool, error) {
				if request.DryRun || !r.Planned {
					return false, nil
				}
				return true, c.ConfirmLoss(r.Account, "Promote with these losses?")
			})
	})
}

func promotePage(p *cli.Page, name string, request mirrorjob.Promote, r *mirrorjob.PromoteResult) {
	var topics []string
	for _, t := range r.Topics {
		topics = append(topics, t.Name)
	}
	groups := joinNames(r.Groups)
	if len(request.Groups) > 0 && len(request.Topics) > 0 {
		groups += " (in " + joinNames(request.Topics) + ")"
	}
	switch {
	case len(request.Groups) > 0 && request.DryRun:
		p.Line("Would move groups: %s.", groups)
	case len(request.Groups) > 0:
		p.Line("%s %s. Point their consumers to this cluster.", cli.Good("Moved groups:"), groups)
	case len(topics) == 0:
		p.Line("The mirror has no topic to promote.")
	case request.DryRun:
		p.Line("Would promote topics: %s.", joinNames(topics))
	default:
		p.Line("%s %s. Point their clients to this cluster.", cli.Good("Promoted topics:"), joinNames(topics))
	}
	switch {
	case len(request.Groups) > 0 || len(r.Groups) == 0:
	case request.DryRun:
		p.Line("Would copy the last offsets of groups: %s.", groups)
	default:
		p.Line("Copied the last offsets of groups: %s.", groups)
	}
	promoteFindings(p, r)
	if !request.DryRun && len(topics) > 0 && r.Following > 0 {
		p.Line("Topics that still follow the source: %d.", r.Following)
	}
	atSource := slices.DeleteFunc(slices.Clone(r.Topics), func(t mirrorjob.PromotedTopic) bool { return t.Deleted })
	switch {
	case request.DryRun && request.Accept.Require(r.Exceptions) != nil:
		p.Line("Nothing was changed. Remove the causes of the exceptions, or go on with --accept KIND:NAME.")
	case request.DryRun:
		p.Line("Nothing was changed.")
	case len(topics) == 0:
	case len(r.Fences) >= len(atSource):
		p.Line("The source refuses writes to the promoted topics.")
	default:
		p.Line("%s the source still accepts writes, which are not copied. %s shows any, and --fence stops them.",
			cli.Warn("Not fenced:"), printable.Command("chronik mirror status %s", name))
	}
}

// promoteFindings prints what a promotion leaves out, and what is still going on at the source.
func promoteFindings(p *cli.Page, r *mirrorjob.PromoteResult) {
	p.Account(r.Account)
	leftOutLines(p, slices.Concat(r.Exceptions, r.KeptGroups))
	if len(r.ActiveGroups) > 0 {
		p.Line("%s %s. What they consume there after the switch, they get again here.",
			cli.Warn("Groups with members at the source:"), joinNames(r.ActiveGroups))
	}
	for _, w := range r.Warnings {
		p.Line("%s %s", cli.Warn("Warning:"), w.Text)
	}
}
