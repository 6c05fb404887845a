package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/tools/cli"
)

// alterFlags holds the flags of "chronik topic alter".
type alterFlags struct {
	partitions int32 // 0 leaves the number unchanged
	replicas   int16 // likewise
	throttle   int64
	settings   map[string]*string
	changes    []kadm.AlterConfig // of the settings, and of those that are unset
	dryRun     bool
}

func alterCommand(env *cli.Env) *cobra.Command {
	var o alterFlags
	var set, unset []string
	cmd := &cobra.Command{
		Use: "alter TOPIC...", Short: "Change the settings of topics, add partitions, or change the replication factor",
		Long: `Change a topic's settings (topic configs), its number of partitions, or its replication factor.
Settings that you do not name stay as they are.

-p adds partitions. Partitions can never be removed. New records of a key may then go to another
partition than that key's old records, so the command asks first.

--replicas changes the replication factor. The command shows its plan, spreads new replicas over the
racks, and returns when they are in sync. To lower the factor, it asks first, and removes
out-of-sync replicas before others. It never removes a leader.

Ctrl+C is safe: running reassignments continue. When they have ended, run the same command again to
do the rest.`,
		Example: `  chronik topic alter orders -c retention.ms=86400000
  chronik topic alter orders --unset retention.ms
  chronik topic alter orders -p 12 --yes
  chronik topic alter orders --replicas 3 --throttle 20MiB
  chronik topic alter orders --replicas 2 --dry-run

  # copy to the object store, and keep 10 GiB of each partition on the disks
  chronik topic alter orders -c remote.storage.enable=true -c local.retention.bytes=10GiB`,
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: env.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			settings, err := cli.ParseSettings(set)
			if err != nil {
				return err
			}
			o.settings = settings
			for _, name := range slices.Sorted(maps.Keys(settings)) {
				o.changes = append(o.changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: settings[name]})
			}
			for _, name := range distinct(unset) {
				o.changes = append(o.changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
			}
			if cmd.Flags().Changed("partitions") && o.partitions < 1 {
				return cli.Usagef("--partitions must be at least 1")
			}
			switch given := cmd.Flags().Changed; {
			case (given("replicas") || given("replication-factor")) && o.replicas < 1:
				return cli.Usagef("--replicas must be at least 1")
			case given("throttle") && (o.replicas == 0 || o.throttle < 0):
				return cli.Usagef("--throttle needs --replicas, and cannot be negative")
			case len(o.changes) == 0 && o.partitions == 0 && o.replicas == 0:
				return cli.Usagef("say what to change: --config, --unset, --partitions or --replicas")
			}
			return o.run(cmd.Context(), env, distinct(args))
		},
	}
	f := cmd.Flags()
	f.StringArrayVarP(&set, "config", "c", nil, "a setting, as `name=value`; may be repeated")
	f.StringSliceVar(&unset, "unset", nil, "`name,...` of settings that go back to their defaults")
	f.Int32VarP(&o.partitions, "partitions", "p", 0, "the new `number` of partitions, in all")
	f.Int16VarP(&o.replicas, "replicas", "r", 0, "the new replication `factor`")
	f.Int16Var(&o.replicas, "replication-factor", 0, "the same as --replicas, as in Kafka's tools")
	f.Lookup("replication-factor").Hidden = true
	f.Int64Var(&o.throttle, "throttle", 0, "limit each node's reassignment throughput, in `bytes` per second (0: no limit)")
	f.BoolVar(&o.dryRun, "dry-run", false, "only validate the request and show the plan, and change nothing")
	cmd.MarkFlagsMutuallyExclusive("partitions", "replicas", "replication-factor")
	return cmd
}

func (o alterFlags) run(ctx context.Context, env *cli.Env, names []string) error {
	c, topics, err := find(ctx, env, names...)
	if err != nil {
		return err
	}
	// Validate everything first, so that a mistake leaves nothing half done.
	outcomes := make([]outcome, len(names))
	for i, name := range names {
		if err := o.send(ctx, c, topics[name], true); err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
		outcomes[i] = outcomeOf(name, "valid", nil)
		noteUnchecked(ctx, env, c, name, o.settings)
	}
	env.NoteRetention(o.settings)
	if len(o.changes) > 0 {
		set := map[string]*string{}
		for _, change := range o.changes {
			set[change.Name] = change.Value
		}
		noteLostDeadLetters(ctx, env, c, names, nodeinfo.TopicChange{Set: set})
	}
	if o.replicas > 0 {
		return o.setReplicas(ctx, env, c, topics)
	}
	if o.dryRun {
		return printOutcomes(env, outcomes)
	}
	if slices.ContainsFunc(topics.Sorted(), o.resizes) {
		question := fmt.Sprintf("Give %s %d partitions? Keys will go to other partitions, and there is no way back.",
			strings.Join(names, ", "), o.partitions)
		if err := env.Confirm(question); err != nil {
			return err
		}
	}
	grown := map[string]int32{}
	for i, name := range names {
		err := o.send(ctx, c, topics[name], false)
		outcomes[i] = outcomeOf(name, "altered", err)
		if err == nil && o.resizes(topics[name]) {
			grown[name] = o.partitions
		}
	}
	c.AwaitPartitions(ctx, grown)
	return printOutcomes(env, outcomes)
}

func (o alterFlags) resizes(t kadm.TopicDetail) bool {
	return o.partitions != 0 && int(o.partitions) != len(t.Partitions)
}

// send alters one topic's settings and partition count, or only validates that.
func (o alterFlags) send(ctx context.Context, c *client.Cluster, t kadm.TopicDetail, validateOnly bool) error {
	alter, resize := c.AlterTopicConfigs, c.UpdatePartitions
	if validateOnly {
		alter, resize = c.ValidateAlterTopicConfigs, c.ValidateUpdatePartitions
	}
	if len(o.changes) > 0 {
		answers, err := alter(ctx, o.changes, t.Topic)
		for _, a := range answers {
			err = cmp.Or(err, client.Explain(a.Err, a.ErrMessage))
		}
		if err != nil {
			return err
		}
	}
	if !o.resizes(t) {
		return nil
	}
	if t.IsInternal { // Apache Kafka would allow this
		return errors.New("it is internal, and cannot get more partitions: coordinators find the state of each group or producer " +
			"by the number of partitions, and would lose all of it")
	}
	answers, err := resize(ctx, int(o.partitions), t.Topic)
	return cmp.Or(err, client.Explain(answers[t.Topic].Err, answers[t.Topic].ErrMessage))
}
