package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/payload"
)

const (
	recordBytes = 100
	// batchBytes is the Java client's batch.size. Brokers hand out whole batches, so larger ones would save them
	// acknowledgements.
	batchBytes = 16 << 10
)

// backlog is a topic with a stable share group. Record n of the run is at offset n / partitionCount of partition n %
// partitionCount.
type backlog struct {
	group          group
	topic          string
	topicID        [16]byte
	partitionCount int64
	ledger         *ledger
	sessions       []*session
	decompressor   kgo.Decompressor

	producer *kgo.Client
	maker    *payload.Maker
	produced int64
	filled   time.Time // when records were last added
}

// newBacklog creates an empty topic and its share group. The group starts at the earliest offset, and has Kafka's defaults
// except for settings.
func (r *run) newBacklog(ctx context.Context, partitions, members int, settings map[string]string) (*backlog, error) {
	groups, err := r.findGroups(ctx, 1)
	if err != nil {
		return nil, err
	}
	err = r.setGroupConfig(ctx, groups[0], "share.auto.offset.reset", "earliest")
	for name, value := range settings {
		err = errors.Join(err, r.setGroupConfig(ctx, groups[0], name, value))
	}
	if err != nil {
		return nil, err
	}
	topics, err := r.createTopics(ctx, partitions, partitions)
	if err != nil {
		return nil, err
	}
	b := &backlog{group: groups[0], topic: topics[0], partitionCount: int64(partitions),
		ledger: newLedger(partitions), decompressor: kgo.DefaultDecompressor(),
		maker: payload.NewMaker(payload.Shape{Size: recordBytes, Pattern: payload.Random}, payload.Keys{}, 1, 1)}
	template := member{group: b.group, topics: topics, protocol: shareHeartbeat, view: newGroupView(partitions, true)}
	if err := r.startAll(ctx, slices.Repeat([]member{template}, members)); err != nil {
		return nil, err
	}
	assignment, err := template.view.awaitStable(ctx)
	if err != nil {
		return nil, err
	}
	// The producer lingers until a batch is full or flushed, so that all clusters get the same batches.
	b.producer, err = kgo.NewClient(append(r.Kafka(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(batchBytes),
		kgo.ProducerLinger(time.Second), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordDeliveryTimeout(stepTimeout))...)
	if err != nil {
		return nil, err
	}
	if err := r.connectSessions(ctx, b, assignment); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

// connectSessions gives each member a session with each leader of its partitions.
func (r *run) connectSessions(ctx context.Context, b *backlog, assignment stableState) error {
	leaders, err := r.leaders(ctx, b.topic)
	if err != nil {
		return fmt.Errorf("leaders of %s: %w", b.topic, err)
	}
	for id, m := range assignment.members {
		byLeader := map[string][]int32{}
		for _, p := range m.owned {
			leader, led := leaders[p.index]
			if !led || p.index < 0 || int64(p.index) >= b.partitionCount {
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

// leaders returns the address of each partition's leader.
func (r *run) leaders(ctx context.Context, topic string) (map[int32]string, error) {
	leaders := map[int32]string{}
	return leaders, withRetries(ctx, func() error {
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

// fill produces records. No session may be fetching meanwhile.
func (b *backlog) fill(ctx context.Context, records int) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(fmt.Errorf("produce: %w", err))
		}
	}
	for end := b.produced + int64(records); b.produced < end && ctx.Err() == nil; b.produced++ {
		slot, partition := b.maker.NewSlot(), int32(b.produced%b.partitionCount)
		b.maker.Make(slot, uint64(b.produced), 0)
		b.ledger.add(partition)
		b.producer.Produce(ctx, &kgo.Record{Topic: b.topic, Partition: partition, Value: slot.Value}, done)
	}
	_ = b.producer.Flush(ctx) // it fails only with its context
	b.filled = time.Now()
	return context.Cause(ctx)
}

// intact counts the records of a span that arrived unchanged.
func (b *backlog) intact(s span, records []*kgo.Record) (count int64) {
	for _, r := range records {
		if r.Offset < s.first || r.Offset >= s.end || !payload.Intact(r.Key, r.Value) {
			continue
		}
		if stamp, _ := payload.ReadStamp(r.Value); int64(stamp.Sequence) == r.Offset*b.partitionCount+int64(s.partition) {
			count++
		}
	}
	return count
}
