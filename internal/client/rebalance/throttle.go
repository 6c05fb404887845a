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
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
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
	if err == nil {
		err = t.alterTopics(ctx, sends, receives)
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
	if err := errors.Join(t.alterBrokers(ctx, kadm.DeleteConfig, ""), t.alterTopics(ctx, nil, nil)); err != nil {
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
	if t.topics, err = o.throttledTopics(ctx, metadata.Topics.Names()); err != nil {
		return fmt.Errorf("ask for the settings of topics: %w", err)
	}
	if err := t.remove(ctx); err != nil {
		return err
	}
	o.printf("Replication is throttled no more on %d brokers, and of %d topics.\n", len(t.brokers), len(t.topics))
	return nil
}

// throttledTopics returns those of the topics that list throttled replicas.
func (o *session) throttledTopics(ctx context.Context, topics []string) (throttled []string, _ error) {
	for some := range slices.Chunk(topics, batchMax) {
		ask := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range some {
			ask.Resources = append(ask.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{leaderReplicas, followerReplicas},
			})
		}
		answer, err := ask.RequestWith(ctx, o.admin)
		if err != nil {
			return nil, err
		}
		for _, r := range answer.Resources {
			if slices.ContainsFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Value != nil && *c.Value != "" }) {
				throttled = append(throttled, r.ResourceName)
			}
		}
	}
	return throttled, nil
}

func (t *throttle) alterBrokers(ctx context.Context, op kadm.IncrementalOp, rate string) error {
	changes := []kadm.AlterConfig{{Op: op, Name: leaderRate}, {Op: op, Name: followerRate}}
	if op == kadm.SetConfig {
		changes[0].Value, changes[1].Value = &rate, &rate
	}
	answers, err := t.admin.AlterBrokerConfigs(ctx, changes, t.brokers...)
	for _, a := range answers {
		if a.Err != nil && err == nil {
			err = fmt.Errorf("of %s: %w %s", a.Name, a.Err, a.ErrMessage)
		}
	}
	return err
}

// alterTopics sets the topics' lists of throttled replicas, or deletes them if sends is nil. It goes on after a topic that
// fails, and returns the first error. kadm would need a request for each topic.
func (t *throttle) alterTopics(ctx context.Context, sends, receives map[string][]string) (first error) {
	change := func(name string, replicas []string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
		if sends == nil {
			return kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
		}
		return kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(replicaList(replicas))}
	}
	for some := range slices.Chunk(t.topics, batchMax) {
		ask := kmsg.NewPtrIncrementalAlterConfigsRequest()
		for _, topic := range some {
			ask.Resources = append(ask.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
					change(leaderReplicas, sends[topic]), change(followerReplicas, receives[topic]),
				},
			})
		}
		answer, err := ask.RequestWith(ctx, t.admin)
		if err != nil {
			return cmp.Or(first, err)
		}
		for _, r := range answer.Resources {
			if err := client.ResponseError(r.ErrorCode, r.ErrorMessage); err != nil && first == nil {
				first = fmt.Errorf("of %s: %w", r.ResourceName, err)
			}
		}
	}
	return first
}
