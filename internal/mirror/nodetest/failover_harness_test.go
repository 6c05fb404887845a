package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

const mirrorName = "dr"

func small(more ...string) []string {
	return append([]string{
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=2",
	}, more...)
}

// side is a client of one of the two clusters.
type side struct {
	*client.Cluster
	t     *testing.T
	ctx   context.Context
	kafka *testclient.Client
}

// at returns the options for a node of brokertest.
func at(addr string) client.Options {
	return client.Options{Servers: []string{addr}, Timeout: time.Minute}
}

func sideOf(t *testing.T, o client.Options, opts ...kgo.Opt) *side {
	o.Tuning = opts
	if o.Dial != nil {
		opts = append(opts, kgo.Dialer(o.Dial))
	}
	c := brokertest.Client(t, o.Servers[0], append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))...)
	admin, err := client.New(o)
	require.NoError(t, err)
	t.Cleanup(admin.Close)
	return &side{Cluster: admin, t: t, ctx: brokertest.Context(t), kafka: c}
}

func unless(ok bool, problem string) error {
	if ok {
		return nil
	}
	return errors.New(problem)
}

func (s *side) commit(group, topic string, offset int64) {
	s.t.Helper()
	require.Eventually(s.t, func() error {
		return s.CommitAllOffsets(s.ctx, group, kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "\xff" + group}}})
	})
}

// committed returns a group's offset, or -1.
func (s *side) committed(group, topic string, partition int32) (o kadm.Offset) {
	s.t.Helper()
	require.Eventually(s.t, func() error {
		all, err := s.FetchOffsets(s.ctx, group)
		found, ok := all.Lookup(topic, partition)
		o = found.Offset
		if !ok {
			o.At = -1
		}
		return errors.Join(err, all.Error())
	})
	return o
}

// read returns the committed records of a topic by partition. It fails while a transaction is open.
func (s *side) read(topic string) (found map[int32][]kgo.Record) {
	s.t.Helper()
	require.Eventually(s.t, func() error {
		ranges, withheld, err := scan.Selection{Topics: []string{topic}, To: new(position.End())}.Ranges(s.ctx, s.Client)
		found = map[int32][]kgo.Record{}
		return errors.Join(err, unless(withheld == 0, "a transaction is open"), (&scan.Reader{Cluster: s.Cluster}).Read(s.ctx, ranges, scan.Visitor{
			Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
				found[r.Partition] = append(found[r.Partition], kgo.Record{Offset: r.Offset, Value: []byte(string(r.Value))})
				return nil
			},
		}))
	})
	return found
}

func valuesOf(records []kgo.Record) (values []string) {
	for _, r := range records {
		values = append(values, string(r.Value))
	}
	return values
}

func (s *side) awaitEnd(topic string, partition int32, end int64) {
	s.t.Helper()
	require.Eventually(s.t, func() error {
		ends, err := s.ListEndOffsets(s.ctx, topic)
		return errors.Join(err, unless(ends[topic][partition].Offset >= end, topic+" is not copied"))
	})
}

func (s *side) mirror(source string, changes ...func(*model.MirrorSpec)) {
	s.t.Helper()
	create := mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{source}, IntervalMs: 100, NoACLs: true}}
	for _, change := range changes {
		change(&create.Spec)
	}
	_, err := mirrors.Client{Cluster: s.Cluster}.Create(s.ctx, mirrorName, create, nil)
	require.NoError(s.t, err)
}

func noSchemas(spec *model.MirrorSpec) { spec.NoSchemas = true }

func (s *side) failover(ctx context.Context, f mirrorjob.Failover) (*mirrorjob.FailoverResult, error) {
	return mirrors.Result[mirrorjob.FailoverResult](ctx, mirrors.Client{Cluster: s.Cluster}, mirrorjob.Request{Mirror: mirrorName, Failover: &f})
}

func (s *side) mustFailover(f mirrorjob.Failover) *mirrorjob.FailoverResult {
	s.t.Helper()
	r, err := s.failover(s.ctx, f)
	require.NoError(s.t, err)
	return r
}

// imager is a node, real or virtual.
type imager interface{ Image() *meta.Image }

// awaitCheckpoint waits until the checkpoint has partition 0 of a topic up to an offset.
func (s *side) awaitCheckpoint(node imager, topic string, want model.Offset) {
	s.t.Helper()
	require.Eventually(s.t, func() error {
		image, end := node.Image(), model.NoOffset
		if t, m := image.Topics.ByName(topic), image.Mirrors.ByName(mirrorName); t != nil && m != nil {
			_, end, _ = m.Checkpoint.Bounds(t.ID, 0)
		}
		return unless(end >= want, "no checkpoint has reached "+topic)
	})
}
