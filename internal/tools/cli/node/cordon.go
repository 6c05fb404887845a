package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/tools/cli"
)

const cordonDescription = `Put a node into maintenance: it keeps and serves its replicas, and gets no new ones, whether
from new topics, reassignments or the balancer. That lasts through restarts, until you run
chronik node uncordon. chronik node drain does the same, and also moves the replicas away.

A topic that needs more replicas than there are other nodes cannot be created meanwhile.`

const uncordonDescription = `End the maintenance of a node that was cordoned or drained. No partition moves back; for
that, use chronik node join instead, which uncordons and then balances.`

func cordonCommand(env *cli.Env) *cobra.Command {
	return guidedCommand(env, &cobra.Command{
		Use: "cordon ID", Short: "Keep new partitions off a node", Long: cordonDescription,
		Example: "  chronik node cordon 1 --dry-run", Args: cobra.ExactArgs(1),
	}, func(p *plan, s *survey.State, ids []int32) error { return p.cordon(s, ids[0]) })
}

func uncordonCommand(env *cli.Env) *cobra.Command {
	return guidedCommand(env, &cobra.Command{
		Use: "uncordon ID", Short: "Let a cordoned or drained node get partitions again", Long: uncordonDescription,
		Example: "  chronik node uncordon 1 --yes", Args: cobra.ExactArgs(1),
	}, func(p *plan, s *survey.State, ids []int32) error {
		switch n := s.Node(ids[0]); {
		case n.State == "":
			return unknownNode(s, n.ID)
		case !n.Serves():
			return fmt.Errorf("node %d is down: start it first", n.ID)
		}
		p.uncordon(s, ids[0])
		return nil
	})
}

// setCordon executes a cordon or uncordon step, or only validates it.
func (g *guide) setCordon(ctx context.Context, st *step, validateOnly bool) error {
	alter, value := g.cluster.AlterBrokerConfigs, ""
	if validateOnly {
		alter = g.cluster.ValidateAlterBrokerConfigs
	}
	if st.Action == cordon {
		value = settings.AllLogDirs
	}
	// An empty value, unlike none, also overrides a cordon of all nodes.
	answers, err := alter(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: settings.CordonedLogDirs, Value: &value}}, st.Node)
	for _, a := range answers {
		if a.Err != nil {
			return fmt.Errorf("%w: %s", a.Err, a.ErrMessage)
		}
	}
	return err
}

// errNoCordon means that the cluster's release or metadata.version has no cordons.
var errNoCordon = errors.New("cordoning needs metadata.version 32 (chronik cluster upgrade), or Apache Kafka 4.3")

// checkCordon returns errNoCordon if a cordon step would be refused or ignored.
func (g *guide) checkCordon(ctx context.Context, st *step) error {
	// Older releases of Kafka store any setting, so it has to be one that the node lists.
	described, err := g.cluster.DescribeBrokerConfigs(ctx, st.Node)
	if err != nil {
		return fmt.Errorf("describe the settings of node %d: %w", st.Node, err)
	}
	known := func(c kadm.Config) bool { return c.Key == settings.CordonedLogDirs && !c.Sensitive }
	if len(described) > 0 && described[0].Err == nil && !slices.ContainsFunc(described[0].Configs, known) {
		return errNoCordon
	}
	if err = g.setCordon(ctx, st, true); errors.Is(err, kerr.InvalidConfig) {
		return errNoCordon
	}
	return err
}
