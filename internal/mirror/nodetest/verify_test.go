package nodetest_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// uncompressed returns new options for each client, because franz-go writes to the list of codecs.
func uncompressed() []kgo.Opt {
	return []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(10 * time.Millisecond)}
}

// startSource has the topic t, with three batches in each partition.
func startSource(t *testing.T, partitions int32) *brokertest.Broker {
	source := brokertest.Start(t, t.TempDir())
	client := source.Client(uncompressed()...)
	client.CreateTopic("t", partitions, 1)
	for p := range partitions {
		client.WriteTo("t", p, "first", "second", "third")
	}
	return source
}

// await verifies until the partitions' results are as wanted, since the mirror may lag.
func await(t *testing.T, jobs mirrors.Client, want ...string) {
	t.Helper()
	require.Eventually(t, func() error {
		result, err := jobs.Verify(brokertest.Context(t), "m", mirrorjob.Verify{})
		require.NoError(t, err)
		var got []string
		for _, p := range result.Partitions {
			got = append(got, fmt.Sprintf("%d-%d%s%s", p.From, p.To, p.Difference, p.Error))
		}
		return unless(slices.Equal(got, want), fmt.Sprintf("got %q, want %q", got, want))
	})
}

func TestAllLeadersVerifyUpToThePromotion(t *testing.T) {
	t.Parallel()
	source := startSource(t, 3)
	target, ctx := brokertest.StartCluster(t, slog.New(slog.NewTextHandler(t.Output(), nil)), []int{1, 2, 3}), brokertest.Context(t)
	var before kadm.Offsets
	before.AddOffset("t", 1, 2, -1)
	_, err := source.Client().Admin.DeleteRecords(ctx, before)
	require.NoError(t, err)
	jobs := target.Nodes[1].Mirror("m", source, model.MirrorSpec{ReplicationFactor: 3})
	await(t, jobs, "0-3", "2-3", "0-3")
	if _, err := jobs.Verify(ctx, "m", mirrorjob.Verify{Topics: []string{"other"}}); err == nil {
		t.Error("a topic that is not mirrored is verified")
	}

	_, err = jobs.Run(ctx, mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 1}})
	require.NoError(t, err)
	target.Client(uncompressed()...).Write("t", "here")
	source.Client(uncompressed()...).Write("t", "there")
	await(t, jobs, "0-3", "2-3", "0-3")
}

func TestAChangedRecordWithAValidChecksumIsFound(t *testing.T) {
	t.Parallel()
	source, dir := startSource(t, 1), t.TempDir()
	target := brokertest.Start(t, dir)
	await(t, target.Mirror("m", source, model.MirrorSpec{}), "0-3")
	target.Stop()

	path := filepath.Join(dir, "t-0", "00000000000000000000.log")
	log, err := os.ReadFile(path)
	require.NoError(t, err)
	log = bytes.Replace(log, []byte("second"), []byte("SECOND"), 1)
	_, rest, err := record.Split(log)
	require.NoError(t, err)
	second, _, err := record.Split(rest)
	require.NoError(t, err)
	second.SetCreateTime(second.MaxTimestamp()) // computes the CRC
	require.NoError(t, os.WriteFile(path, log, 0o600))

	await(t, brokertest.Mirrors(t, brokertest.Start(t, dir).Addr), "0-1the values differ")
}

func TestWhatIsNotCopiedIsNotEqual(t *testing.T) {
	t.Parallel()
	source, target, ctx := startSource(t, 1), brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	jobs := target.Mirror("m", source, model.MirrorSpec{})
	await(t, jobs, "0-3")
	for _, cluster := range []*brokertest.Broker{target, source} {
		cluster.Client().CreateTopic("u", 1, 1)
	}
	const leftOut = "0-0the mirror selects the topic, but leaves it out, because this cluster has another topic with this name"
	await(t, jobs, "0-3", leftOut)

	_, err := jobs.Run(ctx, mirrorjob.Request{Mirror: "m", Update: &mirrorjob.Update{Paused: new(true)}})
	require.NoError(t, err)
	var before kadm.Offsets
	before.AddOffset("t", 0, 2, -1)
	require.Eventually(t, func() error { // the fetcher may still get the first of these records
		source.Client(uncompressed()...).Write("t", "more")
		r, err := jobs.Verify(ctx, "m", mirrorjob.Verify{Topics: []string{"t"}})
		if err == nil && !strings.HasSuffix(r.Partitions[0].Error, "are not copied: the mirror is paused") {
			err = fmt.Errorf("got %+v", r.Partitions)
		}
		return err
	})
	_, err = source.Client().Admin.DeleteRecords(ctx, before)
	require.NoError(t, err)
	await(t, jobs, "0-0the source has deleted the records below offset 2, and the copy still has them", leftOut)
}

func TestACopyThatStartsEarlierUntilARareCheckpointIsNotEqual(t *testing.T) {
	t.Parallel()
	source, target, ctx := startSource(t, 1), brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	jobs := target.Mirror("m", source, model.MirrorSpec{})
	require.Until(t, "a checkpoint has the records", func() bool {
		image := target.Image()
		if topic := image.Topics.ByName("t"); topic != nil {
			_, end, _ := image.Mirrors.ByName("m").Checkpoint.Bounds(topic.ID, 0)
			return end == 3
		}
		return false
	})
	_, err := jobs.Run(ctx, mirrorjob.Request{Mirror: "m", Update: &mirrorjob.Update{IntervalMs: new(int64(600_000))}})
	require.NoError(t, err)
	require.Eventually(t, func() error { // one more checkpoint may be taken
		source.Client(uncompressed()...).Write("t", "more")
		ends, err := source.Client().Admin.ListEndOffsets(ctx, "t")
		require.NoError(t, err)
		var before kadm.Offsets
		before.AddOffset("t", 0, ends["t"][0].Offset-1, -1)
		_, err = source.Client().Admin.DeleteRecords(ctx, before)
		require.NoError(t, err)
		r, err := jobs.Verify(ctx, "m", mirrorjob.Verify{})
		if err == nil && !strings.HasSuffix(r.Partitions[0].Difference, "after the mirror's next checkpoint") {
			err = fmt.Errorf("got %+v", r.Partitions)
		}
		return err
	})
}

func TestTransactionsAreReadAsAConsumerReadsThem(t *testing.T) {
	t.Parallel()
	source, target, ctx := startSource(t, 1), brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	producer := source.Client(append(uncompressed(), kgo.TransactionalID("x"))...)
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		require.NoError(t, producer.BeginTransaction())
		producer.Write("t", "ended")
		require.NoError(t, producer.EndTransaction(ctx, outcome))
	}
	require.NoError(t, producer.BeginTransaction())
	producer.Write("t", "open")
	await(t, target.Mirror("m", source, model.MirrorSpec{}), "0-8")
}
