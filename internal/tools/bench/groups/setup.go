package groups

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/bench/target"
)

// topicPartitionsMax is the size of the topics that a large group reads. Kafka refuses to create
// 10,000 partitions at once.
const topicPartitionsMax = 1000

// createTopics creates the given number of partitions, in topics of at most size, and waits until their leaders answer.
func (r *run) createTopics(ctx context.Context, partitions, size int) ([]string, error) {
	r.Note(fmt.Sprintf("creating %s: partitions %d", r.name, partitions))
	var names []string
	for left := partitions; left > 0; left -= size {
		name := fmt.Sprint(r.name, "-", len(names))
		t, err := target.Open(ctx, r.Options.Options,
			target.Spec{Topic: name, Partitions: min(left, size), Replication: r.Plan.Replication, Create: true})
		if err != nil {
			return nil, err
		}
		r.undo = append(r.undo, func(ctx context.Context) error {
			defer t.Close()
			return t.Delete(ctx)
		})
		if _, err := t.Ends(ctx); err != nil {
			return nil, err
		}
		names, r.found.Cluster = append(names, name), t.Cluster
	}
	r.found.Cluster.Topic, r.found.Cluster.Partitions = r.name, partitions
	return names, nil
}

// group is a group id and the address of its coordinator.
type group struct{ id, coordinator string }

// findGroups generates count group ids, and finds their coordinators.
func (r *run) findGroups(ctx context.Context, count int) ([]group, error) {
	ids, found := make([]string, count), make([]group, count)
	for i := range ids {
		ids[i] = fmt.Sprint(r.name, "-", i)
	}
	err := withRetries(ctx, func() error {
		// The first request triggers the creation of the offsets topic.
		if err := r.cluster.FindGroupCoordinators(ctx, ids[0]).Error(); err != nil {
			return err
		}
		answers := r.cluster.FindGroupCoordinators(ctx, ids...)
		for i, id := range ids {
			found[i] = group{id, address(answers[id].Host, answers[id].Port)}
		}
		return answers.Error()
	})
	if err != nil {
		return nil, fmt.Errorf("find the groups' coordinators: %w", err)
	}
	r.undo = append(r.undo, func(ctx context.Context) error {
		answers, err := r.cluster.DeleteGroups(ctx, ids...)
		for _, a := range answers {
			if a.Err != nil && !errors.Is(a.Err, kerr.GroupIDNotFound) {
				return a.Err
			}
		}
		return err
	})
	return found, nil
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// setGroupConfig changes a group's setting. Brokers apply metadata changes in order, so a broker that leads a topic created
// later also has the setting.
func (r *run) setGroupConfig(ctx context.Context, g group, name, value string) error {
	alter := func(ctx context.Context, op kmsg.IncrementalAlterConfigOp) error {
		request := kmsg.NewPtrIncrementalAlterConfigsRequest()
		request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
			ResourceName: g.id,
			Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Op: op, Value: &value}}}}
		answer, err := request.RequestWith(ctx, r.cluster)
		if err != nil {
			return err
		}
		for _, resource := range answer.Resources {
			err = errors.Join(err, responseError(resource.ErrorCode, resource.ErrorMessage))
		}
		return err
	}
	if err := alter(ctx, kmsg.IncrementalAlterConfigOpSet); err != nil {
		return fmt.Errorf("set %s=%s: %w", name, value, err)
	}
	r.undo = append(r.undo, func(ctx context.Context) error { return alter(ctx, kmsg.IncrementalAlterConfigOpDelete) })
	return nil
}

// connection is a connection to one broker, without background requests or retries.
type connection struct {
	*kgo.Broker
	close func()
}

func (r *run) connect(to string) (connection, error) {
	c, err := kgo.NewClient(append(r.Kafka(), kgo.SeedBrokers(to), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(stepTimeout), kgo.ConnIdleTimeout(idleMax), kgo.MetadataMaxAge(time.Hour))...)
	if err != nil {
		return connection{}, err
	}
	return connection{Broker: c.SeedBrokers()[0], close: c.Close}, nil
}

// idleMax is the most that kgo allows. A share session ends with its connection.
const idleMax = 15 * time.Minute
