package nodetest_test

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The source deletes a key, and its cleaner removes the tombstone, while the mirror is paused.
func TestACopyThatHasMissedATombstoneIsCopiedAnew(t *testing.T) {
	t.Parallel()
	few := "offsets.topic.num.partitions=1"
	target := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, few)
	f := followedOf(t, brokertest.Start(t, t.TempDir(), few, "log.cleaner.backoff.ms=10"), target.Nodes[0])
	f.from.CreateTopic("users", 1, 1, "cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	producer := f.source.Client()
	put := func(key string, value []byte) {
		producer.Send(&kgo.Record{Topic: "users", Key: []byte(key), Value: value})
	}
	firstKey := func(b *brokertest.Broker) string {
		consumer := b.Client(kgo.ConsumeTopics("users"))
		defer consumer.Close()
		fetches := consumer.PollRecords(f.ctx, 1)
		require.NoError(t, fetches.Err())
		return string(fetches.Records()[0].Key)
	}
	put("erased", []byte("v"))
	f.mirror(model.MirrorSpec{ReplicationFactor: 3})
	require.Equal(t, firstKey(f.target), "erased")

	require.NoError(t, f.mirrors.Pause(f.ctx, "m"))
	require.Until(t, "the leaders have stopped", func() bool { return mirrorjob.Summarize(f.status().Topics...).Unknown == 3 })
	put("erased", nil)
	require.Until(t, "the tombstone is gone", func() bool { put("other", []byte("v")); return firstKey(f.source) == "other" })
	require.NoError(t, f.resume(mirrorjob.Resume{}))
	require.Until(t, "the partition halts", func() bool { return strings.Contains(f.topic("users").MirroredOf(0).Halt, "--recopy") })

	if _, err := f.mirrors.Promote(f.ctx, "m", mirrorjob.Promote{}); err == nil {
		t.Fatal("the topic was promoted")
	}
	f.wantStillHalted("users-0", "resume m --topics users --recopy")
	for _, r := range []mirrorjob.Resume{{Truncate: true}, {Recopy: true, Topics: []string{"absent"}}} {
		if err := f.resume(r); err == nil {
			t.Errorf("%+v has succeeded", r)
		}
	}
	require.NoError(t, f.resume(mirrorjob.Resume{Recopy: true, Topics: []string{"users"}}))
	_, err := f.mirrors.Promote(f.ctx, "m", mirrorjob.Promote{})
	require.NoError(t, err)
	require.Equal(t, firstKey(f.target), "other")
}

// wantStillHalted requires that a plain resume succeeds, and names one partition as halted, with a remedy.
func (f *followed) wantStillHalted(partition, remedy string) {
	f.t.Helper()
	require.Eventually(f.t, func() error { // a slow leader is reported as retrying
		r, err := f.mirrors.Run(f.ctx, mirrorjob.Request{Mirror: "m", Resume: &mirrorjob.Resume{}})
		require.NoError(f.t, err)
		if halted := r.Resume.Halted; len(halted) != 1 || halted[0].Name != partition || !strings.Contains(halted[0].Reason, remedy) {
			return fmt.Errorf("resume returns %+v", r.Resume)
		}
		return nil
	})
}

// The source comes back from a backup that ends below the copy's log start, which cannot go back.
func TestTheRemedyForACopyThatCannotBeTruncatedWorks(t *testing.T) {
	t.Parallel()
	few, dir, backup := "offsets.topic.num.partitions=1", t.TempDir(), t.TempDir()
	f := followedOf(t, brokertest.Start(t, dir, few), brokertest.Start(t, t.TempDir(), few, "delete.topic.grace.ms=0"))
	require.NoError(t, f.write(f.source, "orders", 2))
	f.source.Stop()
	require.NoError(t, os.CopyFS(backup, os.DirFS(dir)))
	f.source = brokertest.Start(t, dir, few)
	f.from = f.source.Client()
	require.NoError(t, f.write(f.source, "orders", 5))
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", At: 5})
	_, err := f.from.Admin.DeleteRecords(f.ctx, offsets)
	require.NoError(t, err)
	f.commit(f.from.Admin, "g", 0, 6)
	f.mirror(model.MirrorSpec{})
	require.Until(t, "all is copied", func() bool { return f.committed("g", 0) == 6 && f.topic("orders").StartOf(0) == 5 })

	f.source.Stop()
	f.source = brokertest.Start(t, backup, few)
	_, err = f.mirrors.Run(f.ctx, mirrorjob.Request{Mirror: "m", Update: &mirrorjob.Update{Source: []string{f.source.Addr}}})
	require.NoError(t, err)
	require.Until(t, "the partition halts", func() bool { return f.topic("orders").MirroredOf(0).Halt != "" })
	const remedy = "delete the topic here to have it copied again"
	f.wantStillHalted("orders-0", remedy)
	for _, r := range []mirrorjob.Resume{{Truncate: true}, {Recopy: true}} {
		if err := f.resume(r); !strings.Contains(fmt.Sprint(err), remedy) {
			t.Errorf("%+v: %v", r, err)
		}
	}
	require.Equal(t, f.committed("g", 0), 6)

	_, err = f.to.Admin.DeleteTopic(f.ctx, "orders")
	require.NoError(t, err)
	require.Until(t, "the topic is copied again", func() bool {
		r, err := f.mirrors.Verify(f.ctx, "m", mirrorjob.Verify{})
		require.NoError(t, err)
		return r.Partitions[0].Equal() && r.Partitions[0].From == 0 && r.Partitions[0].To == 2
	})
}

func TestOnlyRecordsThatAreGoneBeforeTheMirrorBeginsLeaveNoNotice(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	trim := func(to int64) {
		require.NoError(t, f.write(f.source, "orders", 5))
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "orders", At: to})
		_, err := f.from.Admin.DeleteRecords(f.ctx, offsets)
		require.NoError(t, err)
	}
	noticeAt := func(start model.Offset) string {
		require.Until(t, "the gap is passed", func() bool { return f.topic("orders").StartOf(0) == start })
		return f.topic("orders").MirroredOf(0).Notice
	}
	trim(5)
	f.mirror(model.MirrorSpec{})
	require.Equal(t, noticeAt(5), "")
	require.NoError(t, f.mirrors.Pause(f.ctx, "m"))
	require.Until(t, "the leaders have stopped", func() bool { return mirrorjob.Summarize(f.status().Topics...).Unknown == 2 })
	trim(8)
	require.NoError(t, f.resume(mirrorjob.Resume{}))
	require.Equal(t, noticeAt(8), "the source deleted its records from offset 5 to 8 before they were copied")
}

func TestTheRetentionOfACopyIsNotAlteredInVain(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.mirror(model.MirrorSpec{})
	for value, refused := range map[string]bool{"-1": true, "86400000": false} {
		altered, err := f.to.Admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: &value}}, "orders")
		require.NoError(t, err)
		require.Equal(t, strings.Contains(altered[0].ErrMessage, "chronik mirror update m --set retention.ms="+value), refused)
	}
}
