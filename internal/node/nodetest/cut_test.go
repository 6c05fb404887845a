package nodetest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Kafka 2.1 answers OffsetFetch for one group at a time, and has no ListTransactions.
func TestAnIdleClusterWithTheVersionsOfKafka21CostsNoFetch(t *testing.T) {
	ctx, node := brokertest.Context(t), brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=2")
	admin, name := node.Client().Admin, model.TopicPartition{Topic: "t"}
	_, err := admin.CreateTopic(ctx, 2, 1, nil, "t")
	require.NoError(t, err)
	producer := node.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	producer.Send(&kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"})
	for g := range int64(3) {
		require.NoError(t, admin.CommitAllOffsets(ctx, fmt.Sprint(g), kadm.Offsets{"t": {0: {Topic: "t", At: g, LeaderEpoch: -1}}}))
	}
	old, err := client.New(client.Options{Servers: []string{node.Addr}, Tuning: []kgo.Opt{kgo.MaxVersions(kversion.V2_1_0())}})
	require.NoError(t, err)
	defer old.Close()
	s := search.Searcher{
		Cluster: old, Reader: &scan.Reader{Cluster: old, RetryTimeout: time.Minute}, Physical: true, Transactional: true,
		Covers: func(p model.TopicPartition) bool { return p.Partition != 1 }, Groups: func(id string) bool { return id != "1" },
	}
	var r search.Result
	for err = search.ErrGroups; err != nil && ctx.Err() == nil; { // a coordinator may still be loading
		if s.Layout, err = s.FetchLayout(ctx, old); err == nil {
			r, err = s.Find(ctx)
		}
	}
	require.NoError(t, err)
	_, covered := r.Cut.Partitions[model.TopicPartition{Topic: "t", Partition: 1}]
	if r.Cut.Partitions[name].End != 2 || covered || s.Reader.Fetched() > 0 || len(r.Groups.Offsets) != 2 ||
		r.Groups.Offsets[cut.GroupPartition{Group: "2", TopicPartition: name}].Offset != 2 {
		t.Errorf("%+v, after fetching %d bytes", r, s.Reader.Fetched())
	}
}
