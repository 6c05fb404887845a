package nodetest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// compactedSettings have every record compacted within moments.
func compactedSettings() []string {
	return []string{"cleanup.policy=compact", "max.compaction.lag.ms=1", "delete.retention.ms=0", "local.retention.ms=1"}
}

func (f *tiered) put(key string, value []byte) { f.send(&kgo.Record{Key: []byte(key), Value: value}) }

func (f *tiered) awaitRemoteOffsets(want ...int) {
	f.t.Helper()
	f.await("other records in the store", func() bool { return f.remote().Exists() && slices.Equal(f.remoteOffsets(f.remote()), want) })
}

// firstOffset returns the offset of the first record that a consumer gets.
func (f *tiered) firstOffset() int64 {
	f.t.Helper()
	consumer := f.node.Client(kgo.ConsumeTopics(tieredTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer consumer.Close()
	return consumer.Read(1)[0].Offset
}

// What the cleaner removes leaves the store within the interval. A log that is no longer compacted is evicted, with its
// gaps (KAFKA-15388).
func TestACompactedLogIsRewritten(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		f.start(vfs.NewMem(), "remote.log.copy.interval.ms=200")
		f.create(1, 1, compactedSettings()...)
		f.put("a", []byte("old"))
		f.put("b", []byte("kept"))
		f.awaitRemoteOffsets(0, 1)
		f.put("a", []byte("new"))
		f.awaitRemoteOffsets(1, 2)
		if remote := f.remote(); !remote.Compacted || remote.LocalStart != 0 {
			t.Fatalf("the remote log is %+v", remote)
		}
		f.alter("cleanup.policy=delete")
		f.awaitEvicted()
		if first := f.firstOffset(); first != 1 {
			t.Fatalf("the first record is at %d", first)
		}
	})
}

// The cleaner does not wait for the store. If it removes a tombstone that was never copied, appending would keep the
// deleted key in the store.
func TestAMissedTombstoneRewritesTheRemoteLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, compactedSettings()...)
		f.put("a", []byte("deleted"))
		f.awaitRemoteOffsets(0)
		f.breakStore(memstore.Fail)
		f.put("a", nil)
		f.await("the removal of the tombstone", func() bool {
			f.put("b", []byte("kept"))
			return f.firstOffset() > 1
		})
		f.breakStore(memstore.None)
		f.await("a copy", func() bool { return f.remote().End > 1 })
		if offsets := f.remoteOffsets(f.remote()); slices.Contains(offsets, 0) {
			t.Fatalf("the store has the offsets %v", offsets)
		}
	})
}
