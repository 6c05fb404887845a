package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
)

const recoverDescription = `recover rebuilds a cluster from the surviving nodes, after most voters of the metadata quorum are
gone for good. It can lose acknowledged records. If the lost nodes or their disks can come back,
wait for them instead.

  1. Stop one surviving node. Keep the other survivors running, although they cannot serve.
  2. Run recover for the stopped node, as the same user and with the same settings. Take the
     node's usual command line, and add "recover", or put it in place of "raft-cluster".
  3. Start the node as usual. It is now the only voter, and the other survivors follow it.

recover first asks the other nodes for their state. It refuses if a quorum is left, or if another
node has newer metadata. It shows what may be lost, and asks before it changes anything. The cluster
keeps its id. After an interruption, run recover again.

A node that does not answer is removed from the cluster. If that node later returns with its old
data, the cluster refuses it.`

const recoverExamples = `  # what would be lost
  chronik-server recover --config server.properties --dry-run

  # node 1 is the last of three
  chronik-server --node-id 1 --data-dir ./data/node1 \
    recover --raft-addr localhost:9192 --peers "2@localhost:9193,3@localhost:9194"`

const recoverNextSteps = `
Next:
  1. Start this node as usual, at once. Other nodes that are left follow it by themselves.
  2. Start new nodes with empty data directories, without --bootstrap. They may have the old ids.
     Give those of controller.quorum.voters the setting peers=%d@%s, or they may begin another cluster.
  3. Make three nodes voters:     chronik-server quorum add-controller --controller-id ID
  4. Give topics their replicas:  chronik-server balance
`

// recoverFlags holds the flags of "chronik-server recover".
type recoverFlags struct {
	dryRun, yes, all bool
	gone             []int32
}

func newRecoverCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "recover", Short: "Make a cluster of the nodes that are left, after most voters are gone for good",
		Long: recoverDescription, Example: recoverExamples, Args: noArguments,
	}
	r, f := new(recoverFlags), c.Flags()
	f.SortFlags = false
	f.BoolVar(&r.dryRun, "dry-run", false, "show what may be lost, and change nothing")
	f.BoolVar(&r.yes, "yes", false, "accept the loss without being asked")
	f.BoolVar(&r.all, "all", false, "list all topics, instead of the first of each kind")
	f.Int32SliceVar(&r.gone, "gone", nil, "`ids` of nodes that are gone, although something else listens at their address")
	f.Lookup("gone").DefValue = ""
	flags := config.NewClusterFlags(f)
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := config.Load(flags, config.RealSurroundings())
		if err != nil {
			return err
		}
		return r.run(cmd, cfg)
	}
	registerCompletions(c)
	return c
}

func (r *recoverFlags) run(cmd *cobra.Command, cfg *config.Config) error {
	b, err := broker.New(broker.Options{Config: cfg, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	var gone []model.NodeID
	for _, id := range r.gone {
		gone = append(gone, model.NodeID(id))
	}
	progress, stop := showProgress(escaping(cmd.ErrOrStderr()))
	stop = sync.OnceFunc(stop)
	progress("Reading the metadata, and waiting for the other nodes to answer", 0, 0)
	last := "Nothing was changed. Run this without --dry-run to recover.\n"
	recovered := false
	var next string
	aside, err := b.Recover(cmd.Context(), gone, func(plan *bootstrap.Recovery) (bool, error) {
		stop()
		next = fmt.Sprintf(recoverNextSteps, plan.Node, plan.Address)
		if _, err := io.WriteString(cmd.OutOrStdout(), describeRecovery(plan, r.all)); err != nil || r.dryRun {
			return false, err
		}
		err := r.ask(cmd)
		recovered = err == nil
		return recovered, err
	})
	stop()
	switch {
	case recovered && aside == "":
		last = "Recovered.\n" + next
	case recovered:
		last = fmt.Sprintf("Recovered. The metadata from before is kept in %s.\n%s", aside, next)
	case errors.Is(err, bootstrap.ErrOnlyVoter):
		last, err = fmt.Sprintf("Node %d is the only voter already, so there is nothing to recover. Start it as usual.\n", cfg.NodeID), nil
	}
	if err == nil {
		_, err = io.WriteString(cmd.OutOrStdout(), last)
	}
	return err
}

// ask returns nil if the operator accepts the plan.
func (r *recoverFlags) ask(cmd *cobra.Command) error {
	if r.yes {
		return nil
	}
	if _, err := io.WriteString(cmd.OutOrStdout(), "This cannot be undone once the node has started. Type yes to recover: "); err != nil {
		return err
	}
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // without input there is no consent
	if strings.TrimSpace(answer) != "yes" {
		return errors.New("nothing was changed; to recover, type yes or add --yes")
	}
	return nil
}
