package rebalance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Kafka's settings for throttled replication (KIP-73): the rates at which brokers send and
// receive, and the replicas to which they apply.
const (
	leaderRate       = "leader.replication.throttled.rate"
	followerRate     = "follower.replication.throttled.rate"
	leaderReplicas   = "leader.replication.throttled.replicas"
	followerReplicas = "follower.replication.throttled.replicas"
)

// listBytesMax bounds a list of replicas: Kafka's values end at 32 KiB. If a list would be longer
// the whole topic is throttled, which affects only replicas that are not in sync.
const listBytesMax = 30_000

// cleanupTimeout bounds the removal of the throttle after an interruption.
const cleanupTimeout = 30 * time.Second

// throttle sets and removes these settings for one plan.
type throttle struct {
	*session
	brokers []int32
	topics  []string
}

// set throttles the moves that copy data, on the brokers that send it and on those that get it.
func (t *throttle) set(ctx context.Context, moves []*balance.Move, up []int32) error {
	if t.BytesPerSecond == 0 {
		return nil
	}
	sends, receives := make(map[string][]string), make(map[string][]string)
	brokers := make(map[int32]bool)
	for _, m := range moves {
		if m.Bytes == 0 {
			continue
		}
		topic := m.Partition.Topic
		for _, n := range m.From {
			sends[topic] = append(sends[topic], replica(m, n))
			brokers[int32(n)] = true
		}
		for _, n := range m.To {
			if !slices.Contains(m.From, n) {
				receives[topic] = append(receives[topic], replica(m, n))
				brokers[int32(n)] = true
			}
		}
	}
	maps.DeleteFunc(brokers, func(id int32, _ bool) bool { return !slices.Contains(up, id) })
	t.topics, t.brokers = slices.Sorted(maps.Keys(sends)), slices.Sorted(maps.Keys(brokers))
	if len(t.topics) == 0 {
		return nil
	}
	rate := strconv.FormatInt(t.BytesPerSecond, 10)
	err := t.alterBrokers(ctx, kadm.SetConfig, rate)
	for _, topic := range t.topics {
		if err == nil {
			err = t.alterTopic(ctx, topic, kadm.SetConfig, replicaList(sends[topic]), replicaList(receives[topic]))
		}
	}
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest) {
		t.printf("Note: the brokers do not throttle replication (the settings %v). "+
			"Moves begin one after the other, so that each broker keeps to %s/s on the average.\n",
			err, printable.Bytes(t.BytesPerSecond))
		clearing := t.remove(ctx)
		t.topics, t.brokers = nil, nil
		if errors.Is(clearing, kerr.InvalidConfig) || errors.Is(clearing, kerr.InvalidRequest) {
			return nil
		}
		return clearing
	}
	if err != nil {
		return fmt.Errorf("throttle replication: %w", err)
	}
	t.printf("Reassignment traffic is throttled to %s/s on each broker.\n", printable.Bytes(t.BytesPerSecond))
	return nil
}

// replicaList formats the value of a throttled.replicas setting.
func replicaList(replicas []string) string {
	if text := strings.Join(replicas, ","); len(text) <= listBytesMax {
		return text
	}
	return "*"
}

func replica(m *balance.Move, n model.NodeID) string {
	return fmt.Sprintf("%d:%d", m.Partition.Partition, n)
}

// remove deletes the settings.
func (t *throttle) remove(ctx context.Context) error {
	if len(t.brokers) == 0 {
		return nil
	}
	err := t.alterBrokers(ctx, kadm.DeleteConfig, "")
	for _, topic := range t.topics {
		err = errors.Join(err, t.alterTopic(ctx, topic, kadm.DeleteConfig, "", ""))
	}
	if err != nil {
		return fmt.Errorf("remove the throttle: %w", err)
	}
	return nil
}

// cleanUp is remove for the end of a run. It goes on for cleanupTimeout after ctx has ended.
func (t *throttle) cleanUp(ctx context.Context) error {
	removing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(cleanupTimeout, cancel) })()
	return t.remove(removing)
}

// printRemovalHint says how to remove the settings later.
func (t *throttle) printRemovalHint() {
	if len(t.topics) > 0 {
		t.printf("They stay throttled until you remove the throttle: %s.\n",
			cmp.Or(t.EndThrottleBy, "chronik-server balance --end-throttle, with the same --bootstrap-servers"))
	}
}

// EndThrottle removes the settings that an interrupted run has left: the rates of all brokers,
// and the lists of all topics that have one.
func EndThrottle(ctx context.Context, options Options) error {
	o, err := options.open(ctx)
	if err != nil {
		return err
	}
	defer o.close()
	t := &throttle{session: o}
	metadata, err := o.admin.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("ask for the metadata: %w", err)
	}
	t.brokers = metadata.Brokers.NodeIDs()
	all, err := o.admin.DescribeTopicConfigs(ctx, metadata.Topics.Names()...)
	if err != nil {
		return fmt.Errorf("ask for the settings of topics: %w", err)
	}
	for _, topic := range all {
		for _, c := range topic.Configs {
			if (c.Key == leaderReplicas || c.Key == followerReplicas) && c.MaybeValue() != "" && !slices.Contains(t.topics, topic.Name) {
				t.topics = append(t.topics, topic.Name)
			}
		}
	}
	if err := t.remove(ctx); err != nil {
		return err
	}
	o.printf("Replication is throttled no more on %d brokers, and of %d topics.\n", len(t.brokers), len(t.topics))
	return nil
}

func (t *throttle) alterBrokers(ctx context.Context, op kadm.IncrementalOp, rate string) error {
	answers, err := t.admin.AlterBrokerConfigs(ctx, configs(op, leaderRate, rate, followerRate, rate), t.brokers...)
	return firstAlterError(answers, err)
}

func (t *throttle) alterTopic(ctx context.Context, topic string, op kadm.IncrementalOp, sends, receives string) error {
	answers, err := t.admin.AlterTopicConfigs(ctx, configs(op, leaderReplicas, sends, followerReplicas, receives), topic)
	return firstAlterError(answers, err)
}

// configs builds setting changes from pairs of names and values.
func configs(op kadm.IncrementalOp, pairs ...string) []kadm.AlterConfig {
	var all []kadm.AlterConfig
	for i := 0; i < len(pairs); i += 2 {
		c := kadm.AlterConfig{Op: op, Name: pairs[i]}
		if op == kadm.SetConfig {
			c.Value = kadm.StringPtr(pairs[i+1])
		}
		all = append(all, c)
	}
	return all
}

// firstAlterError returns err, or else the first error in the responses.
func firstAlterError(answers kadm.AlterConfigsResponses, err error) error {
	for _, a := range answers {
		if a.Err != nil && err == nil {
			err = fmt.Errorf("of %s: %w %s", a.Name, a.Err, a.ErrMessage)
		}
	}
	return err
}
