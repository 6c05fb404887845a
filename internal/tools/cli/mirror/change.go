package mirror

import (
	"reflect"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

// change runs a job that has no result, and prints what it has done.
func change(cmd *cobra.Command, env *cli.Env, q mirrorjob.Request, done string) error {
	if _, err := run(cmd, env, func(c mirrors.Client) (mirrorjob.Response, error) { return c.Run(cmd.Context(), q) }); err != nil {
		return err
	}
	return env.Print(struct {
		Mirror string `json:"mirror"`
		Result string `json:"result"`
	}{q.Mirror, done}, func(p *cli.Page) { p.Line("Mirror %s is %s.", q.Mirror, done) })
}

const updateDescription = `Change what the given flags say, and keep the rest. An empty list of patterns removes them,
and --no-acls=false undoes --no-acls. Topics that are being copied stay in the mirror.

--source-config replaces the login, as after a change of password. --source and --schema-registry
do too: a stored secret is never sent to a new address, so give the file again.`

func updateCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "update NAME", Short: "Change a mirror's patterns, rate, source or login", Long: updateDescription,
		Example: "  chronik mirror update old --rate 0 --topics 'orders.*,clicks'\n  chronik mirror update cloud --source-config cloud.properties",
		Args:    named, ValidArgsFunction: completeMirrors(env),
	}
	flags := addSpecFlags(c).addRunning()
	unset := c.Flags().StringSlice("unset", nil, "`names` of topic settings that follow the source's again")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		u, login, err := flags.parseUpdate()
		if err != nil {
			return err
		}
		u.Unset = *unset
		if reflect.DeepEqual(u, mirrorjob.Update{Set: map[string]string{}}) {
			return cli.Usagef("say with a flag what to change")
		}
		return change(cmd, env, mirrorjob.Request{Mirror: args[0], Update: &u, Login: login}, "updated")
	}
	return c
}

func pauseCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "pause NAME", Short: "Stop copying for a while",
		Long:    "Stop copying until the mirror is resumed. The source's retention goes on, and may delete what was not copied.",
		Example: "  chronik mirror pause old", Args: named, ValidArgsFunction: completeMirrors(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			return change(cmd, env, mirrorjob.Request{Mirror: args[0], Update: &mirrorjob.Update{Paused: new(true)}}, "paused")
		},
	}
}

func resumeCommand(env *cli.Env) *cobra.Command {
	var r mirrorjob.Resume
	c := &cobra.Command{
		Use: "resume NAME", Short: "End a pause, and let halted partitions try again",
		Example: "  chronik mirror resume old\n  chronik mirror resume old --skip-gaps", Args: named, ValidArgsFunction: completeMirrors(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			return change(cmd, env, mirrorjob.Request{Mirror: args[0], Resume: &r}, "resumed")
		},
	}
	c.Flags().BoolVar(&r.SkipGaps, "skip-gaps", false, "let halted partitions go on, once, after records that the source has deleted")
	return c
}

func deleteCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Short: "Delete a mirror whose topics are promoted or deleted",
		Long: "Delete a mirror and its login. Its topics stay, and must have been promoted, failed over or deleted.\n" +
			"Writes at the source are no longer watched, and the mirror cannot be reversed.",
		Example: "  chronik mirror delete cloud --yes", Args: named, ValidArgsFunction: completeMirrors(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := env.Confirm("Delete mirror " + args[0] + "? It cannot be reversed afterwards."); err != nil {
				return err
			}
			return change(cmd, env, mirrorjob.Request{Mirror: args[0], Delete: &mirrorjob.Delete{}}, "deleted")
		},
	}
}
