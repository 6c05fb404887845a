package smallmachines

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/cgroup"
)

const (
	// loadTimeout is far above what a load takes on a busy machine.
	loadTimeout = 5 * time.Minute
	// sendersAtOnce is how many of a load's requests are under way at a time.
	sendersAtOnce = 8
)

// cappedNode is a node under a memory limit, for one load. Its methods return errors, since many goroutines call them.
type cappedNode struct {
	ctx            context.Context // ends if the node does
	addr, httpAddr string
	client         *kgo.Client
}

// runOn runs the load on a new node.
func (l load) runOn(c *harness.Check, memoryMiB int) {
	group, err := cgroup.NewMemory(memoryMiB << 20)
	c.NoError(err)
	defer group.Remove()
	programs, err := cluster.Bare()
	c.NoError(err)
	defer programs.Close(c.Options.Keep)
	ctx, cancel := context.WithTimeout(c.Ctx, loadTimeout)
	defer cancel()

	n := &cappedNode{ctx: ctx, addr: c.FreeAddress("localhost")}
	host, port, _ := net.SplitHostPort(n.addr)
	args := []string{c.ServerPath(), "--advertised-addr", host, "--kafka-port", port, "--data-dir", filepath.Join(programs.Dir, "data")}
	if l.usesHTTP {
		n.httpAddr = c.FreeAddress(harness.Loopback)
		args = append(args, "-o", "http.addr="+n.httpAddr)
	}
	node := programs.AddProgram(n.addr, nil, append(group.Inside(0), args...)...)
	c.NoError(node.Start())
	c.NoError(node.AwaitListening(ctx))
	n.client, err = kgo.NewClient(kgo.SeedBrokers(n.addr), kgo.RequestTimeoutOverhead(time.Minute))
	c.NoError(err)
	defer n.client.Close()
	ended := node.Process().Ended()
	go func() { <-ended; cancel() }()

	err = l.run(n)
	c.NoError(errors.Join(node.UnexpectedExit(), err)) // a node that was killed is the cause of whatever else has failed
}

// createTopic creates a topic, and waits until its partitions serve. Each setting is name=value.
func (n *cappedNode) createTopic(name string, partitions int32, settings ...string) (kadm.TopicDetail, error) {
	admin, configs := kadm.NewClient(n.client), map[string]*string{}
	for _, s := range settings {
		setting, value, _ := strings.Cut(s, "=")
		configs[setting] = &value
	}
	if _, err := admin.CreateTopic(n.ctx, partitions, 1, configs, name); err != nil {
		return kadm.TopicDetail{}, fmt.Errorf("create topic %s: %w", name, err)
	}
	if err := cluster.Await(n.ctx, harness.PropagationTimeout, 20*time.Millisecond, func(ctx context.Context) error {
		ends, err := admin.ListEndOffsets(ctx, name)
		return errors.Join(err, ends.Error(), harness.ErrorUnless(len(ends[name]) == int(partitions), "%s lacks partitions", name))
	}); err != nil {
		return kadm.TopicDetail{}, err
	}
	topics, err := admin.ListTopics(n.ctx, name)
	return topics[name], err
}

// produce sends the same batch to every partition of a topic, in one request with acks=all.
func (n *cappedNode) produce(t kadm.TopicDetail, batch []byte) error {
	to := kmsg.ProduceRequestTopic{Topic: t.Topic, TopicID: t.ID}
	for p := range t.Partitions {
		to.Partitions = append(to.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	// kgo fills in acks and the timeout.
	response, err := (&kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{to}}).RequestWith(n.ctx, n.client.SeedBrokers()[0])
	if err != nil {
		return err
	}
	for _, p := range response.Topics[0].Partitions {
		if err := client.ResponseError(p.ErrorCode, p.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

// inParallel calls send with 0 to count-1, and stops at the first error.
func (n *cappedNode) inParallel(count int, send func(i int) error) error {
	senders, ctx := errgroup.WithContext(n.ctx)
	senders.SetLimit(sendersAtOnce)
	for i := 0; i < count && ctx.Err() == nil; i++ {
		senders.Go(func() error {
			if err := send(i); err != nil {
				return fmt.Errorf("number %d of %d: %w", i+1, count, err)
			}
			return nil
		})
	}
	return cmp.Or(senders.Wait(), n.ctx.Err())
}

// read returns all records of a topic, by partition. It is a new client, so the node must still take a connection.
func (n *cappedNode) read(t kadm.TopicDetail) (map[int32][]*kgo.Record, error) {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(n.addr), kgo.ConsumeTopics(t.Topic), kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	ends, err := kadm.NewClient(consumer).ListEndOffsets(n.ctx, t.Topic)
	if err := cmp.Or(err, ends.Error()); err != nil {
		return nil, err
	}
	records, unread := map[int32][]*kgo.Record{}, ends[t.Topic]
	maps.DeleteFunc(unread, func(_ int32, end kadm.ListedOffset) bool { return end.Offset == 0 })
	for len(unread) > 0 {
		fetches := consumer.PollFetches(n.ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("read %s: %w", t.Topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			records[r.Partition] = append(records[r.Partition], r)
			if r.Offset+1 >= unread[r.Partition].Offset {
				delete(unread, r.Partition)
			}
		})
	}
	return records, nil
}

// hasEverywhere checks that each partition of a topic has the keys 0 to count-1 once, with their values.
func (n *cappedNode) hasEverywhere(t kadm.TopicDetail, count int, value func(i int) []byte) error {
	records, err := n.read(t)
	if err != nil {
		return err
	}
	for p := range t.Partitions {
		values := map[string][]byte{}
		for _, r := range records[p] {
			values[string(r.Key)] = r.Value
		}
		if len(records[p]) != count {
			return fmt.Errorf("%s-%d has %d records, not %d", t.Topic, p, len(records[p]), count)
		}
		for i := range count {
			if got := values[string(number(i))]; !bytes.Equal(got, value(i)) {
				return fmt.Errorf("%s-%d has %.50q for key %d", t.Topic, p, got, i)
			}
		}
	}
	return nil
}

// number returns i as text, for a key or a value.
func number(i int) []byte { return fmt.Append(nil, i) }
