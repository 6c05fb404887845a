// Package cluster is "chronik cluster": what concerns all nodes together.
//
// It shows the state and the health that package survey finds, alters the brokers' settings, and
// raises the metadata version. Its balance and quorum run the same code as chronik-server's.
package cluster

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/survey"
)

// Command returns "chronik cluster".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "cluster", Short: "Look at the cluster, configure, balance and upgrade it"}
	c.AddCommand(infoCommand(env), healthCommand(env), configCommand(env), balanceCommand(env), electCommand(env), quorumCommand(env), upgradeCommand(env))
	return c
}

// Survey connects, and asks for the cluster's state.
func Survey(ctx context.Context, env *cli.Env) (*client.Cluster, *survey.State, error) {
	c, err := env.Connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := survey.Take(ctx, c, env.Timeout())
	return c, s, err
}

// ParseNode reads a node's id from the command line.
func ParseNode(word string) (int32, error) {
	id, err := strconv.ParseInt(word, 10, 32)
	if err != nil || id < 0 {
		return 0, cli.Usagef("%q is no node's id; chronik node list shows them", word)
	}
	return int32(id), nil
}

// CompleteNodes completes the ids of nodes, also of those that are down.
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

// Await repeats try until it is done or fails, at first quickly and then once a second.
func Await(ctx context.Context, try func() (done bool, err error)) error {
	for pause := 5 * time.Millisecond; ; pause = min(pause*3/2, time.Second) {
		if done, err := try(); done || err != nil {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
