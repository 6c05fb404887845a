// Package mirror implements "chronik mirror": the commands that copy another cluster into this one, and that move its
// clients here. The nodes do the work; these commands ask them through package mirrorclient, and show the answers.
package mirror

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

const description = `A mirror copies topics from a Kafka or chronik cluster, the source, with the same offsets.
Groups' offsets, settings, ACLs and quotas follow. The nodes of this cluster do the copying.

--brokers names this cluster, and --source the other one. list and status need DESCRIBE on
this cluster, and all other commands ALTER.`

// Command returns "chronik mirror".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "mirror", Short: "Copy another cluster with the same offsets, and take over from it", Long: description}
	c.AddCommand(checkCommand(env), createCommand(env), listCommand(env), statusCommand(env), verifyCommand(env))
	c.AddCommand(updateCommand(env), pauseCommand(env), resumeCommand(env), deleteCommand(env))
	c.AddCommand(promoteCommand(env), failoverCommand(env), reverseCommand(env))
	return c
}

// run connects to the cluster, and shows the progress of the jobs that do runs.
func run[R any](cmd *cobra.Command, env *cli.Env, do func(mirrors.Client) (R, error)) (none R, _ error) {
	c, err := env.Connect(cmd.Context())
	if err != nil {
		return none, err
	}
	step, shown := "", env.Progress("waiting for the controller", 0)
	defer func() { shown.Done() }()
	return do(mirrors.Client{Cluster: c, Progress: func(p mirrorjob.Progress) {
		if p.Step != step {
			shown.Done()
			step, shown = p.Step, env.Progress(p.Step, p.Total)
		}
		shown.Set(p.Done, p.Total)
	}})
}

// named checks for one argument, a mirror's name.
func named(cmd *cobra.Command, args []string) error {
	if len(args) == 1 && args[0] == "" {
		return cli.Usagef("the mirror's name is empty")
	}
	return cobra.ExactArgs(1)(cmd, args)
}

func completeMirrors(env *cli.Env) cobra.CompletionFunc {
	return env.Complete(func(ctx context.Context, c *client.Cluster) (names []string, _ error) {
		all, err := mirrors.Client{Cluster: c}.List(ctx, mirrorjob.Status{Brief: true})
		for _, m := range all {
			names = append(names, m.Name)
		}
		return names, err
	})
}

// namesShown is how many names a line of the table format has; JSON has all.
const namesShown = 10

// some joins the first few of some names.
func some(names []string) string {
	if len(names) > namesShown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namesShown], ", "), len(names)-namesShown)
	}
	return strings.Join(names, ", ")
}

// leftOutLines adds a line for each kind and reason.
func leftOutLines(p *cli.Page, all []mirrorjob.LeftOut) {
	var reasons []mirrorjob.LeftOut
	names := map[mirrorjob.LeftOut][]string{}
	for _, l := range all {
		key := mirrorjob.LeftOut{Kind: l.Kind, Reason: l.Reason}
		if names[key] == nil {
			reasons = append(reasons, key)
		}
		names[key] = append(names[key], l.Name)
	}
	for _, key := range reasons {
		p.Line("%s %s: %s", cli.Warn("Left out:"), strings.TrimSpace(key.Kind+" "+some(names[key])), key.Reason)
	}
}
