package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
)

const electDescription = `Run a preferred leader election: make the first replica of each partition its leader, if it
is in the ISR. Without arguments this applies to all topics.

--unclean runs an unclean leader election for offline partitions: it may elect a replica that
lacks records. Those records are lost. Use it only if all in-sync replicas are gone for good.
With tiered storage, the new leader first gets back what the object store has, and the command
waits for that.`

// refillPollInterval is the pause between two looks at leaders that get records from the object store.
const refillPollInterval = 250 * time.Millisecond

type election struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Error     string `json:"error"`
}

func electCommand(env *cli.Env) *cobra.Command {
	var unclean bool
	c := &cobra.Command{
		Use:               "elect [TOPIC[:PARTITION]...]",
		Short:             "Run preferred or unclean leader elections",
		Long:              electDescription,
		Example:           "  chronik cluster elect",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: env.CompleteTopics,
		RunE:              func(cmd *cobra.Command, args []string) error { return elect(cmd.Context(), env, args, unclean) },
	}
	c.Flags().BoolVar(&unclean, "unclean", false, "elect a replica outside the ISR, and lose the records that it lacks")
	return c
}

// dueElections returns those of the named topics' or partitions' partitions that need an election. No names means all.
func dueElections(s *survey.State, names []string, unclean bool) (due []election, _ error) {
	unseen := slices.Clone(names)
	for _, p := range s.Partitions {
		means := func(name string) bool {
			return name == p.Name.Topic || name == fmt.Sprint(p.Name.Topic, ":", p.Name.Partition)
		}
		if len(names) > 0 && !slices.ContainsFunc(names, means) || len(p.Replicas) == 0 {
			continue
		}
		unseen = slices.DeleteFunc(unseen, means)
		if unclean && p.Leader < 0 || !unclean && p.Leader != p.Replicas[0] {
			due = append(due, election{Topic: p.Name.Topic, Partition: int32(p.Name.Partition)})
		}
	}
	if len(unseen) > 0 {
		return nil, fmt.Errorf("there is no topic or partition %q", unseen[0])
	}
	return due, nil
}

func elect(ctx context.Context, env *cli.Env, names []string, unclean bool) error {
	if unclean && len(names) == 0 {
		return cli.Usagef("--unclean loses records: name the topics or partitions")
	}
	c, s, err := Survey(ctx, env)
	if err != nil {
		return err
	}
	if unclean {
		s.Inspect(ctx, c, env.Timeout()) // a leader whose replica is closed counts as none
	}
	due, err := dueElections(s, names, unclean)
	if err != nil {
		return err
	}
	if len(due) == 0 { // an empty request would mean all partitions
		return env.Print([]election{}, func(p *cli.Page) { p.Line("No election is needed.") })
	}
	how, set := kadm.ElectPreferredReplica, kadm.TopicsSet{}
	for _, e := range due {
		set.Add(e.Topic, e.Partition)
	}
	if unclean {
		how = kadm.ElectLiveReplica
		if err := env.Confirm(fmt.Sprintf("Lose the records that only the failed replicas have, in %d partitions?", len(due))); err != nil {
			return err
		}
	}
	progress := env.Progress("Electing", 0)
	answers, err := c.ElectLeaders(ctx, how, set)
	progress.Done()
	if err != nil {
		return err
	}
	for i, e := range due {
		if err := client.ElectionError(answers, e.Topic, e.Partition); err != nil {
			due[i].Error = err.Error()
		}
	}
	if unclean {
		if err := awaitRefills(ctx, env, c, due); err != nil {
			return err
		}
	}
	var failed error
	if slices.ContainsFunc(due, func(e election) bool { return e.Error != "" }) {
		failed = cli.Exit(1)
	}
	return cmp.Or(env.Print(due, func(p *cli.Page) {
		t := p.Table("topic", "partition", "result")
		for _, e := range due {
			t.Row(e.Topic, e.Partition, cmp.Or(e.Error, "elected"))
		}
	}), failed)
}

// awaitRefills waits while elected leaders get records from the object store. It sets the error of each election whose
// leader cannot serve.
func awaitRefills(ctx context.Context, env *cli.Env, c *client.Cluster, due []election) error {
	progress := env.Progress("Waiting for the leaders", 0)
	defer progress.Done()
	for waiting := true; waiting; {
		if err := retry.Sleep(ctx, refillPollInterval); err != nil {
			return err
		}
		s, err := survey.Take(ctx, c, env.Timeout())
		if err != nil {
			return fmt.Errorf("the election was held, but its leaders cannot be checked: %w", err)
		}
		closed := closedLeaders(ctx, env, c, s)
		waiting = false
		for i, e := range due {
			if alarm, ok := closed[election{Topic: e.Topic, Partition: e.Partition}]; ok && !alarm.Refilling {
				due[i].Error = "The partition is still offline. " + alarm.Reason + " " + alarm.Remedy
			} else if ok {
				waiting = true
			}
		}
	}
	return nil
}

// closedLeaders returns the alarms of the leaders that serve no records.
func closedLeaders(ctx context.Context, env *cli.Env, c *client.Cluster, s *survey.State) map[election]nodeinfo.Alarm {
	leaders := make(map[election]int32)
	for _, p := range s.Partitions {
		leaders[election{Topic: p.Name.Topic, Partition: int32(p.Name.Partition)}] = p.Leader
	}
	s.Inspect(ctx, c, env.Timeout())
	closed := make(map[election]nodeinfo.Alarm)
	for _, n := range s.Nodes {
		if n.Report == nil || n.Report.Machine == nil {
			continue
		}
		for _, a := range n.Report.Machine.Alarms {
			if e := (election{Topic: a.Topic, Partition: a.Partition}); a.Closed && leaders[e] == n.ID {
				closed[e] = a
			}
		}
	}
	return closed
}
