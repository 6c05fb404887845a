package mirror

import (
	"cmp"
	"reflect"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

// change runs a job that has no result, and prints a confirmation with the word done, such as "paused".
func change(cmd *cobra.Command, env *cli.Env, request mirrorjob.Request, done string) error {
	if _, err := runWithProgress(cmd, env, func(c mirrors.Client) (mirrorjob.Response, error) { return c.Run(cmd.Context(), request) }); err != nil {
		return err
	}
	return env.Print(struct {
		Mirror string `json:"mirror"`
		Result string `json:"result"`
	}{request.Mirror, done}, func(p *cli.Page) { p.Line("Mirror %s is %s.", request.Mirror, done) })
}

const updateDescription = `Change the options that are given as flags, and keep the others. An empty list removes the
patterns, and --no-acls=false undoes --no-acls. Topics that are being copied stay in the mirror.

--source-config replaces the stored credentials, for example after a password change. Stored
credentials are never sent to a new address, so pass --source-config again with --source or
--schema-registry.`

func updateCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update NAME", Short: "Change a mirror's patterns, rate, source or credentials", Long: updateDescription,
		Example: "  chronik mirror update old --rate 0 --topics 'orders.*,clicks'\n  chronik mirror update cloud --source-config cloud.properties",
		Args:    oneMirrorName, ValidArgsFunction: completeMirrors(env),
	}
	flags := addSpecFlags(env, c).addRuntimeFlags()
	unset := c.Flags().StringSlice("unset", nil, "`names` of --set overrides to remove, so that the source's values apply again")
	cli.AllowEmpty(c.Flags(), "topics", "exclude-topics", "groups", "exclude-groups", "schema-topic")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		u, login, err := flags.parseUpdate()
		if err != nil {
			return err
		}
		u.Unset = *unset
		if reflect.DeepEqual(u, mirrorjob.Update{Set: map[string]string{}}) {
			return cli.Usagef("nothing to change: specify at least one flag")
		}
		if u.Topics != nil && len(*u.Topics) == 0 {
			env.Notef("--topics is empty, so the mirror copies all topics that are not excluded.")
		}
		return change(cmd, env, mirrorjob.Request{Mirror: args[0], Update: &u, Login: login}, "updated")
	}
	return c
}

func pauseCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "pause NAME", Short: "Pause a mirror",
		Long:    "Stop copying until the mirror is resumed. Retention at the source may delete records before they are copied.",
		Example: "  chronik mirror pause old", Args: oneMirrorName, ValidArgsFunction: completeMirrors(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			return change(cmd, env, mirrorjob.Request{Mirror: args[0], Update: &mirrorjob.Update{Paused: new(true)}}, "paused")
		},
	}
}

const resumeDescription = `Resume a paused mirror, and let its halted partitions try again. A partition halts again unless
the cause is gone, or a flag decides what to do. chronik mirror status names the flag for each.

--truncate and --recopy remove records from the copy. The partition's leader first saves them to a
file, which status names. The command waits for that, and each flag applies once.

The command names each halted partition that does not follow the source afterwards, and why. With
--topics, --truncate or --recopy, the exit code is then 1. Without them, 0 says only that the mirror
is not paused and has tried again; chronik mirror status --wait fails while a partition is halted.`

func resumeCommand(env *cli.Env) *cobra.Command {
	var r mirrorjob.Resume
	var groups []string
	c := &cobra.Command{
		Use: "resume NAME", Short: "Resume a paused mirror, and retry halted partitions", Long: resumeDescription,
		Example: "  chronik mirror resume old\n  chronik mirror resume old --skip-gaps\n" +
			"  chronik mirror resume old --topics orders --truncate --yes\n  chronik mirror resume old --groups billing",
		Args: oneMirrorName, ValidArgsFunction: completeMirrors(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("groups") {
				return resumeGroups(cmd, env, args[0], mirrorjob.ResumeGroups{Groups: groups, Topics: r.Topics})
			}
			if r.Truncate || r.Recopy {
				if err := env.Confirm("Remove records from the halted partitions of mirror " + args[0] + "?"); err != nil {
					return err
				}
			}
			return resume(cmd, env, args[0], r)
		},
	}
	c.Flags().BoolVar(&r.SkipGaps, "skip-gaps", false, "let halted partitions skip, once, records that the source has deleted")
	c.Flags().BoolVar(&r.Truncate, "truncate", false, "cut the records that the source has lost from halted partitions")
	c.Flags().BoolVar(&r.Recopy, "recopy", false, "copy halted partitions anew that differ from the source")
	c.Flags().StringSliceVar(&r.Topics, "topics", nil, "only the halted partitions, or offsets, of the topics with these `names`")
	c.Flags().StringSliceVar(&groups, "groups", nil, "only give the groups with these `ids` the source's offsets, and copy them again")
	for _, other := range []string{"skip-gaps", "truncate", "recopy"} {
		c.MarkFlagsMutuallyExclusive("groups", other)
	}
	return c
}

// resume runs chronik mirror resume. It fails for partitions that do not follow only if the operator has asked for them: the
// plain command also ends a pause, and scripts rely on its exit code for that.
func resume(cmd *cobra.Command, env *cli.Env, name string, r mirrorjob.Resume) error {
	response, err := runWithProgress(cmd, env, func(c mirrors.Client) (mirrorjob.Response, error) {
		return c.Run(cmd.Context(), mirrorjob.Request{Mirror: name, Resume: &r})
	})
	if err != nil {
		return err
	}
	left := cmp.Or(response.Resume, new(mirrorjob.ResumeResult)) // an older controller sends none
	err = env.Print(struct {
		Mirror string `json:"mirror"`
		Result string `json:"result"`
		*mirrorjob.ResumeResult
	}{name, "resumed", left}, func(p *cli.Page) { resumePage(p, name, left) })
	if asked := len(r.Topics) > 0 || r.Truncate || r.Recopy; err == nil && asked && len(left.Halted)+len(left.Retrying) > 0 {
		return cli.Exit(1)
	}
	return err
}

func resumePage(p *cli.Page, name string, left *mirrorjob.ResumeResult) {
	for _, l := range left.Halted {
		p.Line("%s %s: %s", cli.Bad("Still halted:"), l.Name, l.Reason)
	}
	for _, l := range left.Retrying {
		p.Line("%s %s: %s", cli.Warn("Not copied yet, and may halt again:"), l.Name, l.Reason)
	}
	if n := len(left.Halted) + len(left.Retrying); n > 0 {
		p.Line("Mirror %s is not paused. Partitions that do not follow the source: %d; see chronik mirror status %s.", name, n, name)
	} else {
		p.Line("Mirror %s is resumed.", name)
	}
}
