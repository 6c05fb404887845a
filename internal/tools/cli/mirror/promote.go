package mirror

import (
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

const promoteDescription = `Make mirrored topics writable. The command waits until the source is idle: no writes, no new
offset commits and no open transactions. It then copies the last records and offsets, and returns
when all leaders accept writes. Point the clients to this cluster after that.

Stop the source's producers first, or block them with --fence. The fence lowers the topics'
max.message.bytes at the source to the size of a transaction marker, so only a single record of up
to 10 bytes is still accepted. On topics that have ACLs, it also denies WRITE to all users.
Consumers are not affected.

After --timeout (one minute by default), the promotion is rolled back: the fence is lifted, and
mirroring continues. If the command is interrupted, run it again.

With --groups, no topic is promoted. The command waits until these groups have no members at the
source, and copies their offsets one last time. Their consumers can then read from this cluster.`

func promoteCommand(env *cli.Env) *cobra.Command {
	var request mirrorjob.Promote
	var idle time.Duration
	c := &cobra.Command{
		Use: "promote NAME", Short: "Make a mirror's topics writable, once the source is idle", Long: promoteDescription,
		Example: "  chronik mirror promote old --fence\n  chronik mirror promote old --topics orders,payments\n" +
			"  chronik mirror promote old --groups billing",
		Args: oneMirrorName, ValidArgsFunction: completeMirrors(env),
	}
	c.Flags().StringSliceVar(&request.Topics, "topics", nil, "promote only the topics with these `names`")
	c.Flags().StringSliceVar(&request.Groups, "groups", nil, "move only the groups with these `ids`, and no topic")
	c.Flags().BoolVar(&request.Fence, "fence", false, "make the source refuse writes to the topics")
	c.Flags().DurationVar(&idle, "idle", 0, "how long the source must be idle (default 1s, or 500ms with --fence)")
	c.MarkFlagsMutuallyExclusive("groups", "topics")
	c.MarkFlagsMutuallyExclusive("groups", "fence")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		given := cmd.Flags().Changed
		switch {
		case given("topics") && len(request.Topics) == 0, given("groups") && len(request.Groups) == 0:
			return cli.Usagef("--topics or --groups is empty; leave it out to promote all topics")
		case given("idle") && idle < time.Millisecond:
			return cli.Usagef("--idle must be at least 1ms")
		case given("timeout"):
			request.TimeoutMs = max(env.Timeout().Milliseconds(), 1)
		}
		request.IdleMs = idle.Milliseconds()
		r, err := runWithProgress(cmd, env, func(c mirrors.Client) (*mirrorjob.PromoteResult, error) {
			return c.Promote(cmd.Context(), args[0], request)
		})
		if err != nil {
			return err
		}
		return env.Print(r, func(p *cli.Page) { promotePage(p, args[0], request, r) })
	}
	return c
}

func promotePage(p *cli.Page, name string, request mirrorjob.Promote, r *mirrorjob.PromoteResult) {
	if len(request.Groups) > 0 {
		p.Line("%s %s. Point their consumers to this cluster.", cli.Good("Moved groups:"), joinNames(r.Groups))
		return
	}
	if len(r.Topics) == 0 {
		p.Line("The mirror has no topic to promote.")
		return
	}
	var topics []string
	for _, t := range r.Topics {
		topics = append(topics, t.Name)
	}
	p.Line("%s %s. Point their clients to this cluster.", cli.Good("Promoted topics:"), joinNames(topics))
	if len(r.Groups) > 0 {
		p.Line("Copied the last offsets of groups: %s.", joinNames(r.Groups))
	}
	var left []mirrorjob.LeftOut
	for _, id := range slices.Sorted(maps.Keys(r.LeftOutGroups)) {
		left = append(left, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: r.LeftOutGroups[id]})
	}
	leftOutLines(p, left)
	if r.Following > 0 {
		p.Line("Topics that still follow the source: %d.", r.Following)
	}
	if len(r.Fences) == len(r.Topics) {
		p.Line("The source refuses writes to the promoted topics.")
	} else {
		p.Line("%s the source still accepts writes, which are not copied. chronik mirror status %s shows any, and --fence stops them.",
			cli.Warn("Not fenced:"), name)
	}
}
