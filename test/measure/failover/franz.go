package failover

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/test/measure/harness"
)

// franzClient is franz-go with its defaults, and with records that go to the partition that they name.
type franzClient struct {
	topic    string
	producer *kgo.Client
	admin    *kadm.Client
	sending  *load.Background
	asked    harness.MetadataTimes
	ended    endedConnections
}

// endedConnections notes when connections have ended, and to which node.
type endedConnections struct {
	mu struct {
		sync.Mutex
		all []endedConnection
	}
}

type endedConnection struct {
	node int
	at   time.Time
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (e *endedConnections) OnBrokerDisconnect(to kgo.BrokerMetadata, _ net.Conn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.all = append(e.mu.all, endedConnection{node: int(to.NodeID), at: time.Now()})
}

func newFranzClient(addrs []string) (*franzClient, error) {
	f := &franzClient{}
	producer, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.WithHooks(&f.asked, &f.ended))
	if err != nil {
		return nil, err
	}
	adminClient, err := kadm.NewOptClient(kgo.SeedBrokers(addrs...))
	if err != nil {
		producer.Close()
		return nil, err
	}
	f.producer = producer
	f.admin = adminClient
	return f, nil
}

func (f *franzClient) name() string { return "franz-go" }

// nextRefresh implements client.
func (f *franzClient) nextRefresh() time.Time {
	return f.asked.NextRefresh()
}

// hitStaleConnection reports whether, after since, the client found a connection closed to another node than the one
// with the current fault. Such a connection is left over from an earlier trial. franz-go reads only after a request, so it
// notices it late, and then backs off regardless of what the nodes do.
func (f *franzClient) hitStaleConnection(since time.Time, faulty int) bool {
	f.ended.mu.Lock()
	defer f.ended.mu.Unlock()
	return slices.ContainsFunc(f.ended.mu.all, func(e endedConnection) bool {
		return e.node > 0 && e.node != faulty && e.at.After(since)
	})
}

func (f *franzClient) produce(ctx context.Context, to verify.Partition, history *verify.History) error {
	plan := load.AsyncPlan(1, int(trialTimeout/sendEvery)) // so that sending goes on during any outage
	plan.Rate = float64(time.Second / sendEvery)
	f.topic = to.Topic
	f.sending = load.Start(ctx, load.Options{Plan: plan, Producer: f.producer, Hooks: load.Numbered(history, to)})
	return nil
}

func (f *franzClient) stop(ctx context.Context) error {
	_, err := f.sending.Stop(ctx)
	// Otherwise the client would keep requesting the topic's metadata, even after its deletion.
	f.producer.PurgeTopicsFromProducing(f.topic)
	return err
}

func (f *franzClient) createTopic(ctx context.Context, topic string) error {
	for {
		_, err := f.admin.CreateTopic(ctx, 1, 3, nil, topic)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		if ctx.Err() != nil {
			return err
		}
	}
}

func (f *franzClient) close() {
	if f.sending != nil {
		f.sending.Abort()
	}
	f.producer.Close()
	f.admin.Close()
}
