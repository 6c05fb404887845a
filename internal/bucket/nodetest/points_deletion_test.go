package nodetest_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// holder returns the key of an object that has a text in its key or its bytes, or "".
func holder(t *testing.T, store *memstore.Store, text string) string {
	t.Helper()
	now := store.Clone()
	for _, key := range now.Keys() {
		data, err := now.GetAll(t.Context(), key, 1<<30)
		require.NoError(t, err)
		if strings.Contains(key, text) || bytes.Contains(data, []byte(text)) {
			return key
		}
	}
	return ""
}

func awaitHeld(t *testing.T, store *memstore.Store, text string, held bool) {
	t.Helper()
	require.Eventually(t, func() error {
		if key := holder(t, store, text); (key != "") != held {
			return fmt.Errorf("the object with %q is %q", text, key)
		}
		return nil
	})
}

// Each term of the documented bound is short here, and the cluster is idle after the deletions. The deleted records share a
// data object with one that stays, and a tail object with a transaction that stays open.
func TestDeletedRecordsLeaveTheStore(t *testing.T) {
	for _, lag := range []string{"60", "-1"} {
		virtual.Run(t, "lag "+lag, func(t *testing.T) {
			store := memstore.New()
			b := virtual.Start(t, broker.Options{Store: store}, settings("remote.storage.lag.max.ms="+lag, "remote.log.copy.interval.ms=300",
				"remote.restore.retention.ms=100", "remote.sweep.interval.ms=50", "delete.topic.grace.ms=0")...)
			client := b.Client(testclient.Prompt(kgo.TransactionalID("open"), kgo.TransactionTimeout(900e9))...)
			plain := b.Client(testclient.Prompt()...)
			for _, topic := range []string{"trimmed", "purged", "open"} {
				plain.EnsureTopic(topic, 1, 1)
			}
			require.NoError(t, client.BeginTransaction())
			client.Write("open", "undecided")
			for range 5 {
				plain.Write("trimmed", "deleted record")
				plain.Write("purged", "deleted topic")
				client.Write("open", "undecided")
			}
			plain.Write("trimmed", "kept record")
			awaitHeld(t, store, "kept record", true)
			awaitHeld(t, store, "deleted topic", true)
			folder, _, _ := strings.Cut(store.Keys()[0], "/")
			strays := []string{folder + "/logs/notes.txt", folder + "/tails/notes.txt", folder + "/points/notes.txt", "elsewhere/logs/notes.txt"}
			for _, key := range strays {
				require.NoError(t, store.Put(t.Context(), key, nil))
			}
			orphan := point.NewName(folder, 1, 1).NewTailKey()
			require.NoError(t, store.Put(t.Context(), orphan, nil))

			var before kadm.Offsets
			before.AddOffset("trimmed", 0, 5, -1)
			deleted, err := plain.Admin.DeleteRecords(t.Context(), before)
			require.NoError(t, err)
			require.NoError(t, deleted.Error())
			_, err = plain.Admin.DeleteTopic(t.Context(), "purged")
			require.NoError(t, err)
			for _, text := range []string{"deleted record", "deleted topic", orphan} {
				awaitHeld(t, store, text, false)
			}
			for _, text := range append(strays, "kept record") {
				awaitHeld(t, store, text, true)
			}
			b.Stop()
			if lag != "-1" {
				records := contents(t, store, newest(t, store))
				if got := values(records[model.TopicPartition{Topic: "trimmed"}]); got != "kept record" || len(records[model.TopicPartition{Topic: "open"}]) != 6 {
					t.Errorf("the newest point has %v", records)
				}
			}
		})
	}
}

func TestTopicThatIsDeletedBeforeTheFirstPointLeavesTheStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if strings.Contains(call.Key, "/points/") {
				return memstore.Fail
			}
			return memstore.None
		})
		b := virtual.Start(t, broker.Options{Store: store}, settings("remote.restore.retention.ms=0", "remote.sweep.interval.ms=30", "delete.topic.grace.ms=0")...)
		client := b.Client(testclient.Prompt()...)
		client.EnsureTopic("t", 1, 1)
		client.Write("t", "v")
		awaitHeld(t, store, ".root", true)
		_, err := client.Admin.DeleteTopic(t.Context(), "t")
		require.NoError(t, err)
		store.SetHook(nil)
		awaitHeld(t, store, "/logs/", false)
	})
}

func TestLastPointExpiresOnceNoMoreAreWritten(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		b := virtual.Start(t, broker.Options{Store: store}, settings(never, "remote.restore.retention.ms=0", "remote.sweep.interval.ms=30")...)
		client := b.Client(testclient.Prompt()...)
		client.EnsureTopic("t", 1, 1)
		fillFirstObjects(t, store, client, "t", 1)
		client.Write("t", "second")
		setLag := func(value string) {
			altered, err := client.Admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "remote.storage.lag.max.ms", Value: &value}})
			require.NoError(t, err)
			require.NoError(t, altered[0].Err)
		}
		awaitCut(t, store, "t", 2)
		setLag("-1")
		for _, kind := range []string{"/points/", "/tails/", "/newest"} {
			awaitHeld(t, store, kind, false)
		}
		setLag("60")
		if got := values(contents(t, store, awaitCut(t, store, "t", 2))[model.TopicPartition{Topic: "t"}]); got != "first second" {
			t.Errorf("got %q", got)
		}
	})
}
