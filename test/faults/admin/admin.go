package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// requestTimeout bounds one request. It is short, because a fault may be waiting for it.
	requestTimeout = 5 * time.Second
	// retryBackoff is the pause before a retry.
	retryBackoff = 250 * time.Millisecond
	// replicationFactor is a partition's number of replicas, unless it was reassigned.
	replicationFactor = 3
)

// Admin is an administrative client.
type Admin struct {
	client    *kgo.Client
	admin     *kadm.Client
	bootstrap []string
}

// New makes a client of a cluster.
func New(bootstrap []string) (*Admin, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.DialTimeout(time.Second),
		kgo.RequestTimeoutOverhead(2*time.Second), kgo.RetryTimeout(requestTimeout), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	return &Admin{client: client, admin: kadm.NewClient(client), bootstrap: bootstrap}, nil
}

// Close closes its connections.
func (a *Admin) Close() { a.client.Close() }

// CreateTopic creates a topic of three replicas, and tries until ctx ends.
func (a *Admin) CreateTopic(ctx context.Context, topic string, partitions int32, settings map[string]string) error {
	return a.CreateWithReplicas(ctx, topic, partitions, replicationFactor, settings)
}

// CreateWithReplicas is CreateTopic with any number of replicas.
func (a *Admin) CreateWithReplicas(ctx context.Context, topic string, partitions int32, replicas int, settings map[string]string) error {
	configs := map[string]*string{}
	for name, value := range settings {
		configs[name] = &value
	}
	err := withRetries(ctx, func(asked context.Context) error {
		_, err := a.admin.CreateTopic(asked, partitions, int16(replicas), configs, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("create topic %s: %w", topic, err)
	}
	return nil
}

// SetForGroup gives a group a setting, and tries until ctx ends.
func (a *Admin) SetForGroup(ctx context.Context, group, name, value string) error {
	err := withRetries(ctx, func(asked context.Context) error {
		return a.alter(asked, kmsg.ConfigResourceTypeGroupConfig, group, map[string]string{name: value})
	})
	if err != nil {
		return fmt.Errorf("set %s of group %s: %w", name, group, err)
	}
	return nil
}

// SubscribeToMetrics has the clients of franz-go push all their metrics, at an interval.
func (a *Admin) SubscribeToMetrics(ctx context.Context, interval time.Duration) error {
	settings := map[string]string{
		"match": "client_software_name=kgo", "metrics": "*", "interval.ms": strconv.FormatInt(interval.Milliseconds(), 10),
	}
	err := withRetries(ctx, func(asked context.Context) error {
		return a.alter(asked, kmsg.ConfigResourceTypeClientMetrics, "all", settings)
	})
	if err != nil {
		return fmt.Errorf("subscribe to the clients' metrics: %w", err)
	}
	return nil
}

// SetForBroker changes a dynamic setting of the node with an id, or of all with "".
func (a *Admin) SetForBroker(ctx context.Context, node, name, value string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return a.alter(ctx, kmsg.ConfigResourceTypeBroker, node, map[string]string{name: value})
}

func (a *Admin) alter(ctx context.Context, kind kmsg.ConfigResourceType, resource string, settings map[string]string) error {
	asked := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: resource}
	for name, value := range settings {
		asked.Configs = append(asked.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value})
	}
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{asked}}
	answer, err := request.RequestWith(ctx, a.client)
	if err != nil {
		return err
	}
	for _, r := range answer.Resources {
		err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
	}
	return err
}

// withRetries calls ask until it succeeds, or ctx ends.
func withRetries(ctx context.Context, ask func(context.Context) error) error {
	var last error
	for {
		asked, cancel := context.WithTimeout(ctx, requestTimeout)
		err := ask(asked)
		cancel()
		switch {
		case err == nil:
			return nil
		case ctx.Err() == nil, last == nil: // an error from before the cancellation says more
			last = err
		}
		if retry.Sleep(ctx, retryBackoff) != nil {
			return errors.Join(ctx.Err(), last)
		}
	}
}

// Partition is a partition's leader and replicas.
type Partition struct {
	Topic  string
	Number int32
	Leader int // below 1: none
	Epoch  int32
	ISR    []int // sorted
	Nodes  []int // the replicas, sorted
}

// Partitions returns every partition there is, internal topics' too, as some node sees it.
func (a *Admin) Partitions(ctx context.Context) ([]Partition, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answer, err := a.admin.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	var list []Partition
	for _, t := range answer.Topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			list = append(list, Partition{Topic: t.Topic, Number: p.Partition, Leader: int(p.Leader), Epoch: p.LeaderEpoch,
				ISR: numbers(p.ISR), Nodes: numbers(p.Replicas)})
		}
	}
	return list, nil
}

func numbers(nodes []int32) []int {
	var list []int
	for _, n := range nodes {
		list = append(list, int(n))
	}
	slices.Sort(list)
	return list
}

// Leader returns a partition's leader, or an error if it has none.
func (a *Admin) Leader(ctx context.Context, topic string, number int32) (int, error) {
	list, err := a.Partitions(ctx)
	if err != nil {
		return 0, err
	}
	for _, p := range list {
		if p.Topic == topic && p.Number == number && p.Leader > 0 {
			return p.Leader, nil
		}
	}
	return 0, fmt.Errorf("nobody leads %s-%d", topic, number)
}

// AwaitHealthy waits until every partition has a leader and three replicas, all in the ISR.
func (a *Admin) AwaitHealthy(ctx context.Context) error {
	return a.await(ctx, func(p Partition) bool { return len(p.Nodes) == replicationFactor && p.inSync() })
}

// AwaitInSync waits until every partition has a leader and all its current replicas in the ISR, however many those are.
func (a *Admin) AwaitInSync(ctx context.Context) error {
	return a.await(ctx, Partition.inSync)
}

func (p Partition) inSync() bool {
	return p.Leader > 0 && !slices.ContainsFunc(p.Nodes, func(n int) bool { return !slices.Contains(p.ISR, n) })
}

// withoutLost is Partitions without the members of an ISR that may have lost records. Metadata lists them like any other.
func (a *Admin) withoutLost(ctx context.Context) ([]Partition, error) {
	list, err := a.Partitions(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	short, err := survey.AskShortfalls(ctx, a.client)
	for i, p := range list {
		if own := short.Of(p.Topic, p.Number); own != nil {
			list[i].ISR = slices.DeleteFunc(p.ISR, func(n int) bool { return slices.Contains(own.Lost, int32(n)) })
		}
	}
	return list, err
}

// await waits until holds is true for every partition. Its error lists those for which it is not.
func (a *Admin) await(ctx context.Context, holds func(Partition) bool) error {
	var last error
	for {
		list, err := a.withoutLost(ctx)
		var not []string
		for _, p := range list {
			if !holds(p) {
				not = append(not, fmt.Sprintf("%s-%d: leader %d, in sync %v of %v", p.Topic, p.Number, p.Leader, p.ISR, p.Nodes))
			}
		}
		switch {
		case err != nil && ctx.Err() == nil:
			last = err
		case err != nil:
		case len(not) == 0:
			return nil
		default:
			last = errors.New(strings.Join(not, "; "))
		}
		if retry.Sleep(ctx, retryBackoff) != nil {
			return errors.Join(ctx.Err(), last)
		}
	}
}
