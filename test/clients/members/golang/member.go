package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// pace is the interval of commits and of classic heartbeats, and the longest wait of a fetch.
const pace = 500 * time.Millisecond

// member is a consumer of either protocol, which notes what happens to it in its group's journal.
type member struct {
	name     string
	journal  *os.File
	settings map[string]string
}

func (m *member) note(format string, args ...any) {
	fmt.Fprintln(m.journal, m.name, fmt.Sprintf(format, args...))
}

func (m *member) run(ctx context.Context) {
	work := m.consume
	if m.settings["copy"] != "" {
		work = m.copy
	}
	if err := work(ctx); err != nil {
		m.note("failed %q", err)
	} else {
		m.note("left")
	}
}

func (m *member) options(more ...kgo.Opt) []kgo.Opt {
	all := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(m.settings["bootstrap.servers"], ",")...), kgo.ClientID(m.name),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return m.name + " " })),
		kgo.ConsumerGroup(m.settings["group.id"]), kgo.ConsumeTopics(strings.Split(m.settings["topics"], ",")...),
		kgo.HeartbeatInterval(pace), kgo.FetchMaxWait(pace), kgo.MetadataMinAge(pace),
		kgo.OnPartitionsAssigned(m.noting("assigned")), kgo.OnPartitionsRevoked(m.noting("revoked")),
		kgo.OnPartitionsLost(m.noting("lost")),
	}
	if m.settings["group.protocol"] == "consumer" {
		all = append(all, kgo.ServerSideBalancer())
	}
	// The default is cooperative-sticky, which stands for uniform too.
	if m.settings["group.remote.assignor"] == "range" || m.settings["partition.assignment.strategy"] == "range" {
		all = append(all, kgo.Balancers(kgo.RangeBalancer()))
	}
	if strings.HasPrefix(m.settings["topics"], "^") {
		all = append(all, kgo.ConsumeRegex())
	}
	if id := m.settings["group.instance.id"]; id != "" {
		all = append(all, kgo.InstanceID(id))
	}
	return append(all, more...)
}

func (m *member) noting(event string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for topic, partitions := range topics {
			for _, p := range partitions {
				m.note("%s %s-%d", event, topic, p)
			}
		}
	}
}

func (m *member) revoked(ctx context.Context, client *kgo.Client, topics map[string][]int32) {
	if err := client.CommitUncommittedOffsets(ctx); err != nil {
		fmt.Fprintln(os.Stderr, m.name, err)
	}
	m.noting("revoked")(ctx, client, topics)
}

func (m *member) consume(ctx context.Context) error {
	client, err := kgo.NewClient(m.options(kgo.BlockRebalanceOnPoll(), kgo.AutoCommitInterval(pace), kgo.OnPartitionsRevoked(m.revoked))...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		// Converting a group to the consumer protocol answers a waiting JoinGroup with REBALANCE_IN_PROGRESS, in Kafka too.
		// franz-go reports that to the application, and joins again by itself.
		rejoins := errors.Is(fetches.Err(), kerr.RebalanceInProgress)
		if refusal, ok := errors.AsType[*kerr.Error](fetches.Err()); ok && !refusal.Retriable && !rejoins {
			return fetches.Err()
		}
		fetches.EachRecord(func(r *kgo.Record) { m.note("read %s-%d %d", r.Topic, r.Partition, r.Offset) })
		client.AllowRebalance()
	}
	return nil
}

func (m *member) copy(ctx context.Context) error {
	target, whole := m.settings["copy"], context.WithoutCancel(ctx)
	s, err := kgo.NewGroupTransactSession(m.options(kgo.BlockRebalanceOnPoll(), kgo.TransactionalID(target+m.name),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	defer s.CloseAllowingRebalance()
	for ctx.Err() == nil {
		var copies []*kgo.Record
		s.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			m.note("read %s-%d %d", r.Topic, r.Partition, r.Offset)
			copies = append(copies, &kgo.Record{Topic: target, Partition: r.Partition, Value: strconv.AppendInt(nil, r.Offset, 10)})
		})
		if err := s.Begin(); err != nil {
			return err
		}
		s.AllowRebalance() // The session aborts if it loses a partition from here on.
		if _, err := s.End(whole, s.ProduceSync(whole, copies...).FirstErr() == nil); err != nil {
			return err
		}
	}
	return nil
}
