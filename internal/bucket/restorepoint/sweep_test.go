package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

// sweepFixture is a restored cluster with one partition, whose first object is in the folder of its source.
type sweepFixture struct {
	*memstore.Store
	sweep sweep
	// needed has the keys that must stay, and own and source the garbage in each folder.
	needed, own, source []string
}

func newSweepFixture(t *testing.T, owned bool) *sweepFixture {
	f, topic := &sweepFixture{Store: memstore.New()}, model.NewUUID()
	bucket := tier.New(tier.Options{Store: f, Logger: slog.New(slog.DiscardHandler)})
	var log model.RemoteLog
	for _, folder := range []string{"source", "own", "own"} {
		edit, err := bucket.Edit(t.Context(), &log, tier.Name{Bucket: folder, Topic: topic, Generation: log.Generation + 1, Index: 5})
		require.NoError(t, err)
		_, _, err = edit.Append(t.Context(), func(from, _ model.Offset, _ int, _ []byte) ([]byte, []segment.Aborted, model.Offset, error) {
			b := record.NewBuilder(record.BuildOptions{})
			b.Append(1, nil, nil)
			batch := b.Build()
			batch.SetBaseOffset(from)
			return batch, nil, from + 1, nil
		}, log.End, log.End+1)
		require.NoError(t, err)
		log, err = edit.Finish(t.Context(), 1)
		require.NoError(t, err)
	}
	for key, err := range bucket.Keys(t.Context(), &log) {
		require.NoError(t, err)
		f.needed = append(f.needed, key)
	}
	uncommitted := fmt.Sprintf("own/logs/%s/0/4-0-6-x.data", topic)
	f.needed = append(f.needed, uncommitted, point.NewName("own", 8, 1).Key, point.NewName("own", 8, 1).NewTailKey())
	for _, key := range append(f.needed[len(f.needed)-3:], point.NewestKey("source"), point.NewName("source", 99, 1).Key) {
		require.NoError(t, f.Put(t.Context(), key, nil))
	}
	for _, key := range f.Keys() {
		switch {
		case slices.Contains(f.needed, key):
		case strings.HasPrefix(key, "own/"):
			f.own = append(f.own, key)
		default:
			f.source = append(f.source, key)
		}
	}
	one := []model.NodeID{1}
	horizon, err := new(meta.Image).After([]meta.Record{
		&meta.VersionRecord{Version: meta.Version4}, &meta.RegisterBrokerRecord{ID: 1}, &meta.TopicRecord{ID: topic, Name: "t"},
		&meta.PartitionRecord{Topic: topic, Replicas: one, ISR: one, Leader: 1}, &meta.RemoteLogRecord{Topic: topic, Log: log},
		&meta.BucketRecord{ID: "own", Generation: 7, Sources: []meta.BucketSource{{ID: "source", Owned: owned}}},
	}, 10)
	require.NoError(t, err)
	f.sweep = sweep{
		confirm: func(context.Context, string) error { return nil },
		store:   f, bucket: bucket, horizon: horizon, needed: make(map[groupDigest]bool), deleted: func(_, _ int64) {},
	}
	return f
}

func (f *sweepFixture) run(t *testing.T) error {
	return f.sweep.run(t.Context(), rules.Folders(f.sweep.horizon))
}

func (f *sweepFixture) want(t *testing.T, keys ...[]string) {
	t.Helper()
	if want := slices.Sorted(slices.Values(slices.Concat(keys...))); !slices.Equal(f.Keys(), want) {
		t.Errorf("the store has\n%s\nwant\n%s", strings.Join(f.Keys(), "\n"), strings.Join(want, "\n"))
	}
}

func TestSweepDeletesInASourceOnlyAfterTheTakeOver(t *testing.T) {
	f := newSweepFixture(t, false)
	require.NoError(t, f.run(t))
	f.want(t, f.needed, f.source)
	f = newSweepFixture(t, true)
	require.NoError(t, f.run(t))
	f.want(t, f.needed)
}

func TestSweepDeletesTheNotesOfLogsThatAreGone(t *testing.T) {
	f := newSweepFixture(t, true)
	live, other := f.sweep.horizon.Topics.ByName("t").ID, model.NewUUID()
	kept := []string{
		tiering.Note{Folder: "own", Topic: live, Index: 9}.Key(), tiering.Note{Folder: "own", Topic: other, Index: 10}.Key(),
		tiering.NotesPrefix("own") + "unknown",
	}
	gone := []string{tiering.Note{Folder: "own", Topic: other, Index: 9}.Key(), tiering.Note{Folder: "source", Topic: live, Index: 99}.Key()}
	for _, key := range slices.Concat(kept, gone) {
		require.NoError(t, f.Put(t.Context(), key, nil))
	}
	require.NoError(t, f.run(t))
	f.want(t, f.needed, kept)
}

func TestSweepInDoubtDeletesNothing(t *testing.T) {
	for _, fault := range []memstore.Fault{memstore.Fail, memstore.WrongBytes} {
		f := newSweepFixture(t, false)
		f.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpGet {
				return fault
			}
			return memstore.None
		})
		if err := f.run(t); err == nil || len(f.sweep.needed) > 0 {
			t.Errorf("with fault %d the sweep is complete", fault)
		}
		f.want(t, f.needed, f.own, f.source)
	}
	f := newSweepFixture(t, true)
	f.sweep.fence = func(context.Context) error { return errBucketChanged }
	if err := f.run(t); !errors.Is(err, errBucketChanged) {
		t.Errorf("without its fence: %v", err)
	}
	f.want(t, f.needed, f.own, f.source)
}

func TestSweepOfAPartitionWithMoreKeysThanItHolds(t *testing.T) {
	f := newSweepFixture(t, false)
	folder, _, _ := strings.CutLast(f.own[0], "/")
	for n := range groupKeysMax + 100 {
		require.NoError(t, f.Put(t.Context(), fmt.Sprintf("%s/%d-0-5-%x.data", folder, 1+n%3, n), nil))
	}
	var reads int
	f.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
		if call.Op == objstore.OpGet {
			reads++
		}
		return memstore.None
	})
	for _, want := range []int{2, 1, 0} { // two groups, then one, then nothing new
		reads, f.sweep.neededBefore, f.sweep.needed = 0, f.sweep.needed, make(map[groupDigest]bool)
		require.NoError(t, f.run(t))
		if reads > want {
			t.Errorf("the manifest was read %d times, want %d", reads, want)
		}
		f.want(t, f.needed, f.source)
	}
}

// locking is a store that refuses to delete one object.
type locking struct {
	objstore.Store
	key string
}

func (l locking) Delete(ctx context.Context, keys []string) error {
	others := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key == l.key })
	if err := l.Store.Delete(ctx, others); err != nil || len(others) == len(keys) {
		return err
	}
	return &objstore.UndeletedError{Keys: []string{l.key}, Cause: objstore.ErrImmutable}
}

func TestAnUndeletableObjectKeepsOnlyItself(t *testing.T) {
	for i := range 4 {
		f := newSweepFixture(t, true)
		garbage, deleted := slices.Concat(f.own, f.source), 0
		f.sweep.store = locking{f, garbage[i]}
		f.sweep.deleted = func(objects, _ int64) { deleted += int(objects) }
		if err := f.run(t); !errors.Is(err, errKept) || !strings.Contains(err.Error(), garbage[i]) || deleted != len(garbage)-1 {
			t.Errorf("%d of %d are deleted: %v", deleted, len(garbage), err)
		}
		f.want(t, f.needed, garbage[i:i+1])
	}
}

func TestASweepStopsWhenItsFolderIsTaken(t *testing.T) {
	f := newSweepFixture(t, false)
	for range objstore.PageKeys - 1 { // with the object at point.NewestKey, they fill a request
		require.NoError(t, f.Put(t.Context(), point.NewName("own", 1, 1).Key, nil))
	}
	var taken error
	f.sweep.deleted = func(_, _ int64) { taken = errors.New("taken") }
	f.sweep.confirm = func(context.Context, string) error { return taken }
	if err := f.run(t); err == nil {
		t.Error("the sweep is complete")
	}
	f.want(t, f.needed, f.own, f.source)
}

func TestAStalledSweepKeepsADroppedRemoteLogWhileItsTopicLives(t *testing.T) {
	f := newSweepFixture(t, false)
	require.NoError(t, f.run(t))
	horizon := f.sweep.horizon
	topic := horizon.Topics.ByName("t")
	dropped, err := horizon.After([]meta.Record{
		&meta.RemoteLogRecord{Topic: topic.ID, Log: model.RemoteLog{Generation: topic.RemoteOf(0).Generation + 1}},
	}, 11)
	require.NoError(t, err)
	require.NoError(t, f.sweep.sweepLogs(t.Context(), dropped, horizon))
	for key, err := range f.sweep.bucket.Keys(t.Context(), topic.RemoteOf(0)) {
		require.NoError(t, err)
		if !slices.Contains(f.Keys(), key) {
			t.Errorf("%s is deleted", key)
		}
	}
}
