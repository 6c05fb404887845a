// Package cluster implements "chronik cluster": the commands that concern all nodes together.
//
// It shows the state that package survey finds, and its health. It alters broker settings, elects leaders, raises
// metadata.version, and restores the cluster from its object store. Its balance and quorum commands run the same code as
// those of chronik-server.
package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
)

// Command returns "chronik cluster".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "cluster", Short: "Inspect, configure, rebalance, upgrade and restore the cluster"}
	c.AddCommand(infoCommand(env), healthCommand(env), configCommand(env), balanceCommand(env), electCommand(env), quorumCommand(env),
		upgradeCommand(env), restoreCommand(env), verifyCommand(env), storeCommand(env))
	return c
}

// Survey connects to the cluster and fetches its state.
func Survey(ctx context.Context, env *cli.Env) (*client.Cluster, *survey.State, error) {
	c, err := env.Connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := survey.Take(ctx, c, env.Timeout())
	return c, s, err
}

// ParseNode parses a node id from the command line.
func ParseNode(word string) (int32, error) {
	id, err := strconv.ParseInt(word, 10, 32)
	if err != nil || id < 0 {
		return 0, cli.Usagef("%q is no node's id; chronik node list shows them", word)
	}
	return int32(id), nil
}

// CompleteNodes completes node ids, including those of nodes that are down.
func CompleteNodes(env *cli.Env) cobra.CompletionFunc {
	return env.Complete(func(ctx context.Context, c *client.Cluster) (ids []string, _ error) {
		s, err := survey.Take(ctx, c, time.Second)
		if err != nil {
			return nil, err
		}
		for _, n := range s.Nodes {
			ids = append(ids, fmt.Sprint(n.ID))
		}
		return ids, nil
	})
}

// Await polls try until it is done or fails, with a backoff that grows to one second.
func Await(ctx context.Context, try func() (done bool, err error)) error {
	var err error
	interrupted := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second, Factor: 1.5}.Until(ctx, func() (done bool) {
		done, err = try()
		return done || err != nil
	})
	return cmp.Or(err, interrupted)
}
