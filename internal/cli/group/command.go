package group

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
)

// Command is `chronik group`.
func Command(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "group", Aliases: []string{"groups"}, Short: "Show groups and their lag; move, delete and bring back offsets"}
	cmd.AddCommand(listCommand(env), describeCommand(env), seekCommand(env), undoCommand(env), historyCommand(env), deleteCommand(env))
	return cmd
}

// session is a command that has reached its cluster.
type session struct {
	env     *cli.Env
	cluster *client.Cluster
}

// connected makes a command's RunE.
func connected(env *cli.Env, run func(s session, ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		cluster, err := env.Connect(cmd.Context())
		if err != nil {
			return err
		}
		return run(session{env, cluster}, cmd.Context(), args)
	}
}

// retry repeats an attempt while a coordinator moves or loads, for --timeout.
func (s session) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.env.Timeout())
	defer cancel()
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := attempt(ctx)
		if !errors.Is(err, kerr.NotCoordinator) && !errors.Is(err, kerr.CoordinatorLoadInProgress) && !errors.Is(err, kerr.CoordinatorNotAvailable) {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// orDash is a cell of a figure that may be missing.
func orDash[T any](value *T) any {
	if value == nil {
		return "-"
	}
	return *value
}
