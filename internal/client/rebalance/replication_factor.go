package rebalance

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/metadata/balance"
)

// defaultFactor is Kafka's setting for the replication factor of new topics.
const defaultFactor = "default.replication.factor"

// internalFactors returns the setting for the replication factor of each internal topic.
func internalFactors() map[string]string {
	return map[string]string{
		"__consumer_offsets":  "offsets.topic.replication.factor",
		"__transaction_state": "transaction.state.log.replication.factor",
		"__share_group_state": "share.coordinator.state.topic.replication.factor",
		"__schemas":           "transaction.state.log.replication.factor",
	}
}

// raiseReplication finds topics with too few replicas, and has the plan add replicas, unless their creator chose that number.
func (o *session) raiseReplication(ctx context.Context, s *state, topics kadm.TopicDetails) error {
	factor := func(string) int { return o.ReplicationFactor }
	if o.ReplicationFactor == 0 {
		settings, err := o.factors(ctx, s)
		if err != nil {
			return err
		}
		factor = func(topic string) int {
			if name := internalFactors()[topic]; name != "" {
				return settings[name]
			}
			return settings[defaultFactor]
		}
	}
	chosen := make(map[string]bool)
	for _, x := range s.cluster.Shortages(factor, func(topic string) bool { return topics[topic].IsInternal }) {
		if x.Chosen && o.ReplicationFactor == 0 {
			chosen[x.Topic] = true
			continue
		}
		s.cluster.Raise(&x)
		s.short = append(s.short, x)
	}
	s.noteLowReplication(chosen)
	if len(s.racks) == 2 {
		s.remarks = append(s.remarks, "two brokers cannot lose one: "+
			"with either away, records with acks=all and commits of groups are refused where both replicas have to be in sync; "+
			"add a third, and run this again")
	}
	return nil
}

// setReplication has the plan give the chosen topics exactly ReplicationFactor replicas. It fails unless all their partitions
// can get there, so that no topic is left with two factors.
func (o *session) setReplication(s *state) error {
	s.remarks = nil // they are about balancing, and other topics
	for i := range s.cluster.Partitions {
		p := &s.cluster.Partitions[i]
		switch {
		case !slices.Contains(o.Topics, p.Name.Topic):
			continue
		case p.Fixed:
			return client.Explain(kerr.ReassignmentInProgress, fmt.Sprintf("%s is being reassigned; run this again when that has ended", p.Name))
		case len(p.Replicas) == o.ReplicationFactor:
		case len(p.Replicas) < o.ReplicationFactor && o.ReplicationFactor > len(s.up):
			return fmt.Errorf("%d replicas need as many nodes, and the cluster has %d that are up", o.ReplicationFactor, len(s.up))
		case p.Leader < 0:
			return fmt.Errorf("%s has no leader, so no replica is known to be complete; see chronik cluster health", p.Name)
		}
		p.Copies = o.ReplicationFactor
	}
	return nil
}

// factors returns the cluster's replication factor settings. It takes the highest value of all brokers, because a node
// that once ran alone may still have single-node settings.
func (o *session) factors(ctx context.Context, s *state) (map[string]int, error) {
	answers, err := o.admin.DescribeBrokerConfigs(ctx, s.up...)
	if err != nil {
		return nil, fmt.Errorf("ask for the settings of brokers: %w", err)
	}
	highest := make(map[string]int)
	for _, broker := range answers {
		for _, c := range broker.Configs {
			if strings.HasSuffix(c.Key, "replication.factor") {
				n, _ := strconv.Atoi(c.MaybeValue()) // 0 for a value that is not a number
				highest[c.Key] = max(highest[c.Key], n)
			}
		}
	}
	return highest, nil
}

// noteLowReplication adds a remark about topics that keep few replicas: those in chosen, and all others with a single replica.
func (s *state) noteLowReplication(chosen map[string]bool) {
	if len(s.racks) < 2 {
		return
	}
	var names []string
	seen := make(map[string]bool)
	for i := range s.cluster.Partitions {
		p := &s.cluster.Partitions[i]
		if single := len(p.Replicas) == 1 && p.Copies <= 1; (single || chosen[p.Name.Topic]) && !seen[p.Name.Topic] {
			seen[p.Name.Topic] = true
			names = append(names, p.Name.Topic)
		}
	}
	if len(names) == 0 {
		return
	}
	s.remarks = append(s.remarks, fmt.Sprintf("topics that keep a low replication factor, by choice or by the settings: %s; "+
		"a single replica is lost with its broker. "+
		"--replication-factor 3 gives them more, with --topics only some", survey.Some(names)))
}

// printShortages prints the topics that get more replicas.
func (o *session) printShortages(short []balance.Shortage) {
	if len(short) == 0 {
		return
	}
	o.printf("These topics have too few replicas, and get more:\n")
	t := tabwriter.NewWriter(o.Out, 0, 8, 2, ' ', 0)
	fmt.Fprint(t, "  topic\tpartitions\treplicas\n") //nolint:errcheck // as printf
	for i := range short {
		x := &short[i]
		fmt.Fprintf(t, "  %s\t%d\t%d -> %d\n", x.Topic, x.Partitions, x.Copies, x.Wanted) //nolint:errcheck // as printf
	}
	t.Flush() //nolint:errcheck // as printf
	if o.ReplicationFactor == 0 {
		o.printf("That is what the cluster's settings ask for (%s); --replication-factor 1 leaves all as they are.\n", defaultFactor)
	}
	o.printf("\n")
}
