package topic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/tools/cli"
)

const minInsyncSetting = "min.insync.replicas"

// move is the reassignment of one partition.
type move struct {
	Partition model.Partition `json:"partition"`
	From      []model.NodeID  `json:"from"`
	To        []model.NodeID  `json:"to"`
	Bytes     int64           `json:"bytes"`
}

// setReplicas changes the replication factor of topics, and their settings. Those of a topic that loses replicas change first, and
// the others last, so that min.insync.replicas never asks for more replicas than there are.
func (o alterFlags) setReplicas(ctx context.Context, env *cli.Env, c *client.Cluster, topics kadm.TopicDetails) error {
	names, moves := topics.Names(), map[string][]move{}
	var lowered []string
	alter := func(names []string) error {
		for _, name := range names {
			if err := o.send(ctx, c, topics[name], false); err != nil {
				return fmt.Errorf("topic %s: %w", name, err)
			}
		}
		return nil
	}
	planning := env.Progress("planning", 0)
	defer planning.Done()
	err := rebalance.Run(ctx, rebalance.Options{
		Cluster: c, Topics: names, Resize: true, ReplicationFactor: int(o.replicas), BytesPerSecond: o.throttle, DryRun: o.dryRun,
		Out: env.Report(planning), EndThrottleBy: env.Suggest("chronik cluster balance --end-throttle"),
		Check: func(plan *balance.Plan) error {
			for _, m := range plan.Moves {
				moves[m.Partition.Topic] = append(moves[m.Partition.Topic], move{m.Partition.Partition, m.From, m.To, m.Bytes})
			}
			for _, name := range names {
				lowers := slices.ContainsFunc(moves[name], func(m move) bool { return len(m.To) < len(m.From) })
				if lowers {
					lowered = append(lowered, name)
				}
				if err := o.checkMinInsync(ctx, env, c, name, lowers); err != nil {
					return err
				}
			}
			return nil
		},
		Planned: func(*balance.Plan) error {
			if len(lowered) == 0 || o.dryRun {
				return nil
			}
			question := fmt.Sprintf("Lower the replication factor of %s to %d, and delete the other replicas?",
				strings.Join(lowered, ", "), o.replicas)
			if o.replicas == 1 {
				question += " A single replica is lost with its disk."
			}
			if err := env.Confirm(question); err != nil {
				return err
			}
			return alter(lowered)
		},
	})
	status := "valid"
	if err == nil && !o.dryRun {
		status, err = "altered", alter(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(lowered, name) }))
	}
	if err != nil {
		return err
	}
	var outcomes []outcome
	for _, name := range names {
		outcomes = append(outcomes, outcome{Topic: name, Status: status, Moves: moves[name]})
	}
	return printOutcomes(env, outcomes)
}

// checkMinInsync refuses to lower a topic's replication factor below the min.insync.replicas that it will have, and warns if
// every replica has to be in sync.
func (o alterFlags) checkMinInsync(ctx context.Context, env *cli.Env, c *client.Cluster, topic string, lowers bool) error {
	settings, err := c.TopicSettings(ctx, topic)
	if err != nil {
		return err
	}
	var value string
	if i := slices.IndexFunc(settings, func(s kadm.Config) bool { return s.Key == minInsyncSetting }); i >= 0 {
		value = settings[i].MaybeValue()
	}
	if i := slices.IndexFunc(o.changes, func(a kadm.AlterConfig) bool { return a.Name == minInsyncSetting }); i >= 0 {
		if o.changes[i].Value == nil {
			return cli.Usagef("with --replicas, give %s a value, or unset it first", minInsyncSetting)
		}
		value = *o.changes[i].Value
	}
	least, _ := strconv.Atoi(strings.TrimSpace(value)) // the cluster has validated it
	switch factor := int(o.replicas); {
	case lowers && least > factor:
		return fmt.Errorf("topic %s has %s=%d, which a replication factor of %d cannot meet; add -c %[2]s=%[4]d or less",
			topic, minInsyncSetting, least, factor)
	case least >= factor && factor > 1:
		env.Notef("Warning: with %s=%d, topic %s refuses writes with acks=all while one of its %d replicas is down.",
			minInsyncSetting, least, topic, factor)
	}
	return nil
}
