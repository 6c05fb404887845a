package mirroring

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

// quickly is how often a cluster is asked how far it is.
const quickly = 25 * time.Millisecond

// digest has the number of records of each partition, and a checksum of their values in order.
type digest map[int32]struct {
	records int64
	sum     uint32
}

func (d digest) add(partition int32, value []byte) {
	p := d[partition]
	p.records++
	p.sum = crc32.Update(p.sum, crc32.IEEETable, value)
	d[partition] = p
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

// readDigest reads a topic up to its present ends.
func readDigest(ctx context.Context, c *harness.Cluster, topic string) (digest, error) {
	d := digest{}
	opts := append(c.Connection().Kafka(), kgo.FetchMaxWait(4*quickly))
	err := verify.ReadTopics(ctx, opts, []string{topic}, func(r *kgo.Record) { d.add(r.Partition, r.Value) })
	return d, err
}

// checkCopy compares a topic of the target with a digest.
func (t *target) checkCopy(ctx context.Context, topic string, want digest) error {
	got, err := readDigest(ctx, t.Cluster, topic)
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("the copy of %s has other records than the source", topic)
	}
	return err
}

// compare reads a topic back from the source and from the target.
func (s *source) compare(ctx context.Context, t *target, topic string) error {
	want, err := readDigest(ctx, s.node, topic)
	if err != nil {
		return err
	}
	return t.checkCopy(ctx, topic, want)
}
