package nodetest_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// The node stands for a copy of the disks, and the point that the test writes for the original, which has gone on.
func TestACopyOfTheDisksWritesNoPoints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, disk := memstore.New(), vfs.NewMem()
		b := virtual.Start(t, broker.Options{FS: disk, Store: store}, settings(never)...)
		client := b.Client(testclient.Prompt()...)
		client.EnsureTopic("t", 1, 1)
		fillFirstObjects(t, store, client, "t", 1)
		b.Stop()
		later := newest(t, store)
		later.Name = point.NewName(later.Folder, later.Generation+1000, later.Time+1)
		_, err := later.Write(t.Context(), store, "")
		require.NoError(t, err)

		view := store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpPut && !strings.Contains(call.Key, "/owner/conflict") {
				t.Errorf("the copy writes %s", call.Key)
			}
			return memstore.None
		})
		logger, log := newLog(t)
		b = virtual.Start(t, broker.Options{FS: disk, Logger: logger, Store: view}, settings(never)...)
		b.Client(testclient.Prompt()...).Write("t", "second")
		require.Eventually(t, func() error {
			if !t.Failed() && !strings.Contains(log.String(), "a copy of the other's disks") {
				return errors.New("no line says why there is no point")
			}
			return nil
		})
		if want := "chronik cluster restore --from "; !strings.Contains(log.String(), want) {
			t.Errorf("no line has %q", want)
		}
	})
}

func TestAnOldSnapshotChangesNothingInTheStore(t *testing.T) {
	for name, lag := range map[string]string{"with points": "60", "without points": "-1"} {
		virtual.Run(t, name, func(t *testing.T) {
			store, disk := memstore.New(), vfs.NewMem()
			given := settings("remote.storage.lag.max.ms="+lag, "log.retention.check.interval.ms=20")
			evictTopic := func(topic string) {
				b := virtual.Start(t, broker.Options{FS: disk, Store: store}, given...)
				b.Client().CreateTopic(topic, 1, 1, "local.retention.ms=1")
				b.Client(testclient.Prompt()...).Write(topic, "value")
				require.Until(t, "the eviction", func() bool { return b.Image().Topics.ByName(topic).HasRemoteOnly(0) })
				for cut := model.Offset(2); lag != "-1" && cut <= 3; cut++ { // the second point shows that the first is stamped
					b.Client(testclient.Prompt()...).Write(topic, "value")
					awaitCut(t, store, topic, cut)
				}
				b.Stop()
			}
			evictTopic("before")
			snapshot := disk.Clone()
			evictTopic("after")

			store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if call.Op == objstore.OpDelete || call.Op == objstore.OpPut && !strings.Contains(call.Key, "/owner/conflict") {
					t.Errorf("the snapshot changes %s", call.Key)
				}
				return memstore.None
			})
			logger, log := newLog(t)
			given = append(given, "remote.sweep.interval.ms=20", "remote.restore.retention.ms=1")
			virtual.Start(t, broker.Options{FS: snapshot, Logger: logger, Store: store}, given...)
			require.Until(t, "a refused sweep", func() bool {
				return t.Failed() || log.Count("The sweep is not complete") > 0 && log.Count("chronik cluster restore --from") > 0
			})
		})
	}
}

func TestPointsPauseWhileTheMarkerIsMissing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, log := newLog(t)
		b := virtual.Start(t, broker.Options{Logger: logger, Store: store}, settings(never)...)
		client := b.Client(testclient.Prompt()...)
		b.Client().CreateTopic("t", 1, 1)
		fillFirstObjects(t, store, client, "t", 1)
		key := tiering.MarkerKey(b.Image().Bucket.ID)
		marker, err := store.GetAll(t.Context(), key, 100)
		require.NoError(t, err)
		require.NoError(t, store.Delete(t.Context(), []string{key}))
		client.Write("t", "second")
		require.Until(t, "the doubt", func() bool { return log.Count("chronik cluster store accept") > 1 })
		if cut := partitionOf(newest(t, store), "t", 0).Cut; cut != 1 {
			t.Fatalf("a point was written up to %d", cut)
		}
		require.NoError(t, store.Put(t.Context(), key, marker))
		awaitCut(t, store, "t", 2)
	})
}
