package mirroring

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// quickly is how often a cluster is asked how far it is.
const quickly = 25 * time.Millisecond

// digest has the number of records of each partition, and a checksum of their values in order.
type digest []struct {
	records int64
	sum     uint32
}

func (d digest) add(partition int32, value []byte) {
	p := &d[partition]
	p.records, p.sum = p.records+1, crc32.Update(p.sum, crc32.IEEETable, value)
}

// ends returns the sum of the end offsets of a topic, once all its partitions have a leader.
func ends(ctx context.Context, admin *kadm.Client, topic string, count int) (sum int64, _ error) {
	listed, err := admin.ListEndOffsets(ctx, topic)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return 0, err
	}
	if len(listed[topic]) != count {
		return 0, fmt.Errorf("%s has %d of %d partitions", topic, len(listed[topic]), count)
	}
	for _, o := range listed[topic] {
		sum += o.Offset
	}
	return sum, nil
}

func awaitRecords(ctx context.Context, admin *kadm.Client, topic string, count int, records int64) error {
	_, err := reach(ctx, admin, topic, count, records)
	return err
}

// reach waits until a topic has at least so many records, and returns how many it has.
func reach(ctx context.Context, admin *kadm.Client, topic string, count int, records int64) (has int64, _ error) {
	err := cluster.Await(ctx, stepMax, quickly, func(ctx context.Context) (err error) {
		if has, err = ends(ctx, admin, topic, count); err == nil && has < records {
			err = fmt.Errorf("%s has %d of %d records", topic, has, records)
		}
		return err
	})
	return has, err
}

// readBack reads a topic up to its present ends.
func readBack(ctx context.Context, addr, topic string, count int) (digest, error) {
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(4*quickly))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	left, err := ends(ctx, kadm.NewClient(c), topic, count)
	d := make(digest, count)
	for left > 0 && err == nil {
		fetches := c.PollFetches(ctx)
		for r := range fetches.RecordsAll() {
			d.add(r.Partition, r.Value)
			left--
		}
		err = fetches.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("read %s back from %s: %w", topic, addr, err)
	}
	return d, nil
}

// verify compares a topic of the target with the source's, which is read unless its digest is given.
func (s *source) verify(ctx context.Context, t *target, topic string, count int, want digest) (err error) {
	if want == nil {
		if want, err = readBack(ctx, s.node.Bootstrap(), topic, count); err != nil {
			return err
		}
	}
	got, err := readBack(ctx, t.Nodes[0].Addr, topic, count)
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("the copy of %s has other records than the source", topic)
	}
	return err
}
