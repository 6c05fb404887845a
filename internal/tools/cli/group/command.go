package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/tools/cli"
)

// Command is `chronik group`.
func Command(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "group", Aliases: []string{"groups"}, Short: "Show groups and their lag; move and restore offsets; alter settings",
	}
	cmd.AddCommand(listCommand(env), describeCommand(env), seekCommand(env), undoCommand(env), historyCommand(env), deleteCommand(env),
		configCommand(env))
	return cmd
}

// session is a group subcommand that is connected to the cluster.
type session struct {
	env    *cli.Env
	groups groups.Client
}

// connected returns a RunE that connects, calls run, and adds a hint to its error.
func connected(env *cli.Env, run func(s session, ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		cluster, err := env.Connect(cmd.Context())
		if err != nil {
			return err
		}
		return withHint(run(session{env, groups.Client{Cluster: cluster, Timeout: env.Timeout()}}, cmd.Context(), args))
	}
}

// hints are appended to these errors, to say how to continue on the command line.
var hints = map[groups.Refusal]string{
	groups.ErrHasMembers:     ". `chronik group describe` shows where the members run",
	groups.ErrNoOffsets:      " with --topic",
	groups.ErrNothingToShift: "; use --to",
	groups.ErrNoSuchChange:   "; `chronik group history` lists those that are",
	groups.ErrTopicsGone:     ", and --change names an older change",
}

func withHint(err error) error {
	if refusal, ok := errors.AsType[groups.Refusal](err); ok {
		return fmt.Errorf("%w%s", err, hints[refusal])
	}
	return err
}

// orDash returns *value for a table cell, or "-" if value is nil.
func orDash[T any](value *T) any {
	if value == nil {
		return "-"
	}
	return *value
}

func parseSelection(words []string) (groups.Selection, error) {
	chosen, err := groups.ParseSelection(words)
	if err != nil {
		return nil, cli.Usagef("--topic %w", err)
	}
	return chosen, nil
}
