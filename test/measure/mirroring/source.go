package mirroring

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/measure/delay"
)

const (
	backlogTopic = "backlog"
	// partitions is how many the backlog and the topics for the lag have.
	partitions = 12
	distance   = 50 * time.Millisecond
	// stepMax bounds each wait.
	stepMax = 5 * time.Minute
)

// source is the Kafka node that all copy from. It has a second listener, which it advertises at a proxy's address.
type source struct {
	options
	place   *install.Place
	tools   *kafka.Tools
	node    *cluster.Cluster
	proxy   *delay.Proxy
	records int64 // of the backlog
	backlog digest
}

func startSource(ctx context.Context, o options, place *install.Place) (_ *source, err error) {
	s := &source{options: o, place: place, records: int64(o.gib*(1<<30)) / int64(o.recordBytes)}
	if s.tools, err = kafka.Install(ctx, place); err != nil {
		return nil, err
	}
	port, err := cluster.FreePorts(2)
	if err != nil {
		return nil, err
	}
	if s.node, err = cluster.OneKafka(ctx, s.tools, "offsets.topic.replication.factor=1"); err != nil {
		return nil, err
	}
	if err := s.prepare(ctx, port); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// prepare starts the node with the far listener on port and the controller on the next, and writes the backlog.
func (s *source) prepare(ctx context.Context, port int) (err error) {
	if s.proxy, err = delay.Start(fmt.Sprint("localhost:", port), distance); err != nil {
		return err
	}
	n := s.node.Nodes[0]
	file, err := os.OpenFile(filepath.Join(filepath.Dir(n.DataDir), "server.properties"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, `listeners=PLAINTEXT://%[1]s,FAR://localhost:%[2]d,CONTROLLER://localhost:%[3]d
advertised.listeners=PLAINTEXT://%[1]s,FAR://%[4]s
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.voters=1@localhost:%[3]d
`, n.Addr, port, port+1, s.proxy.Addr())
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := s.node.Start(ctx, 1); err != nil {
		return err
	}
	fmt.Printf("writing %d records of %d bytes\n", s.records, s.recordBytes)
	if err := s.fill(ctx); err != nil {
		return fmt.Errorf("write the backlog: %w", err)
	}
	s.backlog, err = readBack(ctx, n.Addr, backlogTopic, partitions)
	return err
}

func (s *source) close() error {
	if s.proxy != nil {
		s.proxy.Close()
	}
	return s.node.Close(false)
}

// producer creates a topic, and returns a client that writes to the partitions that records name.
func (s *source) producer(ctx context.Context, topic string, count int, more ...kgo.Opt) (*kgo.Client, error) {
	c, err := newProducer(s.node.Addrs(), topic, more...)
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(c)
	admin.SetTimeoutMillis(int32(stepMax.Milliseconds()))
	if _, err = admin.CreateTopic(ctx, int32(count), 1, nil, topic); err == nil {
		err = awaitRecords(ctx, admin, topic, count, 0)
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("create %s: %w", topic, err)
	}
	return c, nil
}

func newProducer(addrs []string, topic string, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(quickly),
	}, more...)...)
}

// fill writes the backlog: random values, in batches of up to 256 KiB.
func (s *source) fill(ctx context.Context) error {
	c, err := s.producer(ctx, backlogTopic, partitions, kgo.ProducerBatchMaxBytes(256<<10), kgo.ProducerLinger(quickly), kgo.MaxBufferedRecords(50_000))
	if err != nil {
		return err
	}
	defer c.Close()
	const offsets = 1 << 20
	noise := make([]byte, offsets+s.recordBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // cannot fail
	var failed firstError
	for i := int64(0); i < s.records && ctx.Err() == nil; i++ {
		c.Produce(ctx, &kgo.Record{Partition: int32(i % partitions), Value: noise[rand.IntN(offsets):][:s.recordBytes]}, failed.note)
	}
	return errors.Join(c.Flush(ctx), failed.get())
}

// firstError keeps the first failure of a producer's records.
type firstError struct{ err atomic.Pointer[error] }

func (f *firstError) note(_ *kgo.Record, err error) {
	if err != nil {
		f.err.CompareAndSwap(nil, new(err))
	}
}

func (f *firstError) get() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}
