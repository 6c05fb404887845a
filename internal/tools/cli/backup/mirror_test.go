package backup

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// No coordinator of the cluster that is backed up knows the transactions.
func TestAMirroredTopicIsSavedWithItsCommittedRecords(t *testing.T) {
	origin := startSource(t)
	origin.create("t", 1)
	writer := origin.client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
	for _, value := range []string{"committed", "aborted"} {
		require.NoError(t, errors.Join(writer.BeginTransaction(), writer.ProduceSync(origin.ctx, kgo.StringRecord(value)).FirstErr()))
		require.NoError(t, writer.EndTransaction(origin.ctx, value == "committed"))
	}
	s := newSource(t, brokertest.Start(t, t.TempDir(), smallCoordinators...).Addr)
	create := mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{origin.addr}}}
	s.must(mirrors.Client{Cluster: s.admin}.Create(s.ctx, "m", create, nil))
	reader := s.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(3)}}), kgo.KeepControlRecords())
	require.NoError(t, reader.PollFetches(s.ctx).Err())
	if got := s.mustSave("t").values["t-0"]; !slices.Equal(got, []string{"committed"}) {
		t.Errorf("the backup has %q", got)
	}
}
