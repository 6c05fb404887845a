package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bench/payload"
)

const (
	recordBytes = 100
	// batchBytes is the Java client's batch.size. Brokers hand out whole batches, so that larger
	// ones would save them acknowledgements.
	batchBytes = 16 << 10
)

// backlog is a topic, and a share group that has settled on it. Record n of the run is at offset
// n / width of partition n % width.
type backlog struct {
	group        group
	topic        string
	topicID      [16]byte
	width        int64 // partitions
	ledger       *ledger
	sessions     []*session
	decompressor kgo.Decompressor

	producer *kgo.Client
	maker    *payload.Maker
	produced int64
	filled   time.Time // when records were last added
}

// newBacklog makes an empty one. The group has Kafka's defaults, but for settings and that it starts at the beginning.
func (r *run) newBacklog(ctx context.Context, partitions, members int, settings map[string]string) (*backlog, error) {
	groups, err := r.findGroups(ctx, 1)
	if err != nil {
		return nil, err
	}
	err = r.set(ctx, groups[0], "share.auto.offset.reset", "earliest")
	for name, value := range settings {
		err = errors.Join(err, r.set(ctx, groups[0], name, value))
	}
	if err != nil {
		return nil, err
	}
	topics, err := r.createTopics(ctx, partitions, partitions)
	if err != nil {
		return nil, err
	}
	b := &backlog{group: groups[0], topic: topics[0], width: int64(partitions), ledger: newLedger(partitions), decompressor: kgo.DefaultDecompressor(),
		maker: payload.NewMaker(payload.Shape{Size: recordBytes, Pattern: payload.Random}, payload.Keys{}, 1, 1)}
	like := member{group: b.group, topics: topics, protocol: shareHeartbeat, roster: newRoster(partitions, true)}
	if err := r.startAll(ctx, slices.Repeat([]member{like}, members)); err != nil {
		return nil, err
	}
	assignment, err := like.roster.awaitSettled(ctx)
	if err != nil {
		return nil, err
	}
	// It lingers until a batch is full or flushed, so that all clusters get the same batches.
	if b.producer, err = kgo.NewClient(append(r.Kafka(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(batchBytes),
		kgo.ProducerLinger(time.Second), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordDeliveryTimeout(patience))...); err != nil {
		return nil, err
	}
	if err := r.connectSessions(ctx, b, assignment); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

// connectSessions gives each member a session with each leader of its partitions.
func (r *run) connectSessions(ctx context.Context, b *backlog, assignment settled) error {
	leaders, err := r.leaders(ctx, b.topic)
	if err != nil {
		return fmt.Errorf("leaders of %s: %w", b.topic, err)
	}
	for id, m := range assignment.members {
		byLeader := map[string][]int32{}
		for _, p := range m.owned {
			leader, led := leaders[p.index]
			if !led || p.index < 0 || int64(p.index) >= b.width {
				return fmt.Errorf("partition %d of %s is assigned, and has no leader", p.index, b.topic)
			}
			b.topicID, byLeader[leader] = p.topic, append(byLeader[leader], p.index)
		}
		for leader, partitions := range byLeader {
			c, err := r.connect(leader)
			if err != nil {
				return err
			}
			b.sessions = append(b.sessions, &session{backlog: b, member: id, connection: c, partitions: partitions})
		}
	}
	return nil
}

// leaders are the addresses of a topic's, by partition.
func (r *run) leaders(ctx context.Context, topic string) (map[int32]string, error) {
	leaders := map[int32]string{}
	return leaders, insist(ctx, func() error {
		m, err := r.cluster.Metadata(ctx, topic)
		for _, broker := range m.Brokers {
			for index, p := range m.Topics[topic].Partitions {
				if p.Leader == broker.NodeID {
					leaders[index] = address(broker.Host, broker.Port)
				}
			}
		}
		if err == nil && len(leaders) == 0 {
			return kerr.LeaderNotAvailable
		}
		return err
	})
}

func (b *backlog) close() {
	b.producer.Close()
	for _, s := range b.sessions {
		s.connection.close()
	}
}

// fill adds records, while no session reads.
func (b *backlog) fill(ctx context.Context, records int) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(fmt.Errorf("produce: %w", err))
		}
	}
	for end := b.produced + int64(records); b.produced < end && ctx.Err() == nil; b.produced++ {
		slot, partition := b.maker.NewSlot(), int32(b.produced%b.width)
		b.maker.Make(slot, uint64(b.produced), 0)
		b.ledger.add(partition)
		b.producer.Produce(ctx, &kgo.Record{Topic: b.topic, Partition: partition, Value: slot.Value}, done)
	}
	_ = b.producer.Flush(ctx) // it fails only with its context
	b.filled = time.Now()
	return context.Cause(ctx)
}

// intact counts the records of a span that have come as they were sent.
func (b *backlog) intact(s span, records []*kgo.Record) (count int64) {
	for _, r := range records {
		if r.Offset < s.first || r.Offset >= s.end || !payload.Intact(r.Key, r.Value) {
			continue
		}
		if stamp, _ := payload.ReadStamp(r.Value); int64(stamp.Sequence) == r.Offset*b.width+int64(s.partition) {
			count++
		}
	}
	return count
}
