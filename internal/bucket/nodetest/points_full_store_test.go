package nodetest_test

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// fill makes a store refuse all writes, once it has the last ticket.
func fill(t *testing.T, store *memstore.Store) {
	awaitHeld(t, store, "/tickets/15", true)
	store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
		if call.Op == objstore.OpPut {
			return memstore.Fail
		}
		return memstore.None
	})
}

// Neither cluster can write, so neither finds a stamp of the other. The copy deletes a topic whose only records are in the store.
func TestACopyOfTheDisksDeletesNothingOfTheOriginalInAFullStore(t *testing.T) {
	for _, lag := range []string{"200", "-1"} {
		virtual.Run(t, "lag "+lag, func(t *testing.T) {
			store, disk := memstore.New(), vfs.NewMem()
			given := withDefaults([]string{
				"remote.storage.lag.max.ms=" + lag, "remote.restore.retention.ms=1000", "remote.sweep.interval.ms=10000",
				"delete.topic.grace.ms=0", "log.retention.check.interval.ms=500", "remote.log.copy.interval.ms=500",
			})
			original := through(t, virtual.Start(t, broker.Options{FS: disk, Store: store}, given...), store)
			original.kafka.CreateTopic("big", 1, -1, "local.retention.ms=1")
			original.kafka.WriteKeyed("big", "secret")
			require.Until(t, "the record leaves the disk", func() bool { return original.Image().Topics.ByName("big").HasRemoteOnly(0) })
			if lag != "-1" {
				original.awaitPoint()
			}
			fill(t, store)

			logger, log := newLog(t)
			clone := through(t, virtual.Start(t, broker.Options{FS: disk.Clone(), Logger: logger, Store: store}, given...), store)
			_, err := clone.admin.DeleteTopic(clone.ctx(), "big")
			require.NoError(t, err)
			require.Until(t, "the copy is stopped, or has deleted the record", func() bool {
				r := nodeinfo.Request{Store: true}.Report(t.Context(), clone.kafka.SeedBrokers()[0])
				return holder(t, store, "secret") == "" ||
					r != nil && r.Store.SweepFailure != nil && strings.Contains(r.Store.SweepFailure.Error, "Stop any such copy")
			})
			if holder(t, store, "secret") == "" {
				t.Fatalf("the copy has deleted the original's record:\n%s", log)
			}
			original.want("big", "0=secret next=1")
		})
	}
}

// The store takes no write from the deletion on. Its last restore point must keep all that is not deleted.
func TestAFullStoreIsFreedWithoutAWrite(t *testing.T) {
	deletions := map[string]func(c *cluster) error{
		"topic": func(c *cluster) error {
			_, err := c.admin.DeleteTopic(c.ctx(), "big")
			return err
		},
		"records": func(c *cluster) error {
			var offsets kadm.Offsets
			offsets.AddOffset("big", 0, 8, -1)
			_, err := c.admin.DeleteRecords(c.ctx(), offsets)
			return err
		},
		"retention": func(c *cluster) error {
			_, err := c.admin.AlterTopicConfigs(c.ctx(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("5000")}}, "big")
			return err
		},
	}
	for name, remove := range deletions {
		for _, lag := range []string{"200", "-1"} {
			virtual.Run(t, name+" with lag "+lag, func(t *testing.T) {
				store := memstore.New()
				c := startNode(t, store, "remote.storage.lag.max.ms="+lag, "remote.restore.retention.ms=1000", "remote.sweep.interval.ms=500",
					"delete.topic.grace.ms=0", "log.retention.check.interval.ms=500", "remote.log.copy.interval.ms=500")
				c.kafka.CreateTopic("big", 1, -1, "local.retention.ms=1")
				c.kafka.CreateTopic("other", 1, -1)
				c.kafka.WriteKeyed("other", "kept")
				c.kafka.WriteKeyed("big", "secret"+strings.Repeat(" ", 1500))
				c.kafka.WriteKeyed("big", long(15)...)
				require.Until(t, "the records leave the disk", func() bool { return c.Image().Topics.ByName("big").RemoteOf(0).LocalStart == 16 })
				c.awaitObjects("other", 1)
				if lag != "-1" {
					c.awaitPoint()
				}
				fill(t, store)
				require.NoError(t, remove(c))
				awaitHeld(t, store, "secret", false)
				if name != "topic" {
					if got := c.read("big"); got[len(got)-2] != "15=14" {
						t.Errorf("the topic has %q", got)
					}
				}
				if lag != "-1" {
					restored := startNode(t, store.Clone())
					restored.restore(bucketjob.Restore{SkipDamaged: true, AllowLoss: true})
					restored.want("other", "0=kept next=1")
					if got := restored.read("big"); name != "topic" && got[len(got)-2] != "15=14" {
						t.Errorf("the restored topic has %q", got)
					}
				}

				store.SetHook(nil)
				c.kafka.WriteKeyed("other", "later")
				require.Until(t, "copying goes on", func() bool { return c.Image().Topics.ByName("other").RemoteOf(0).End == 2 })
				if lag != "-1" {
					c.awaitPoint()
				}
				c.wantSound()
			})
		}
	}
}

// A sweep is due every hour, and the first one fails.
func TestAFailedSweepIsRepeatedSoon(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, disk := memstore.New(), vfs.NewMem()
		c := through(t, virtual.Start(t, broker.Options{FS: disk, Store: store}, withDefaults(nil)...), store)
		c.kafka.CreateTopic("t", 1, -1)
		c.awaitPoint()
		c.Stop()
		store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpList && strings.HasSuffix(call.Key, "/tickets/") {
				return memstore.Fail
			}
			return memstore.None
		})
		logger, log := newLog(t)
		virtual.Start(t, broker.Options{FS: disk, Logger: logger, Store: store}, withDefaults(nil)...)
		require.Until(t, "the sweep fails", func() bool { return log.Count("The sweep is not complete") > 0 })
		store.SetHook(nil)
		require.Until(t, "the sweep is repeated", func() bool { return log.Count("is complete again") > 0 })
	})
}
