package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client/consumers"
)

// Command is `chronik group`.
func Command(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "group", Aliases: []string{"groups"}, Short: "Show groups and their lag; move, delete and bring back offsets"}
	cmd.AddCommand(listCommand(env), describeCommand(env), seekCommand(env), undoCommand(env), historyCommand(env), deleteCommand(env))
	return cmd
}

// session is a command that has reached its cluster.
type session struct {
	env    *cli.Env
	groups consumers.Client
}

// connected makes a command's RunE.
func connected(env *cli.Env, run func(s session, ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		cluster, err := env.Connect(cmd.Context())
		if err != nil {
			return err
		}
		return hinted(run(session{env, consumers.Client{Cluster: cluster, Timeout: env.Timeout()}}, cmd.Context(), args))
	}
}

// hints say how to go on after a refusal.
var hints = map[consumers.Refusal]string{
	consumers.ErrHasMembers:     " (`chronik group describe` shows where they run)",
	consumers.ErrNoOffsets:      " with --topic",
	consumers.ErrNothingToShift: "; use --to",
	consumers.ErrNotKept:        "; `chronik group history` lists those that are",
	consumers.ErrTopicsGone:     ", and --change names an older change",
}

func hinted(err error) error {
	if refusal, ok := errors.AsType[consumers.Refusal](err); ok {
		return fmt.Errorf("%w%s", err, hints[refusal])
	}
	return err
}

// orDash is a cell of a figure that may be missing.
func orDash[T any](value *T) any {
	if value == nil {
		return "-"
	}
	return *value
}
