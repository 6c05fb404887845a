package nodetest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (c *cluster) setTopic(topic, name, value string) {
	c.t.Helper()
	_, err := c.admin.AlterTopicConfigs(c.ctx(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	require.NoError(c.t, err)
}

func wantNoEntry(t *testing.T, account loss.Account, kinds ...string) {
	t.Helper()
	if slices.ContainsFunc(account, func(e loss.Entry) bool { return slices.Contains(kinds, e.Kind) }) {
		t.Errorf("the account is %+v", account)
	}
}

func TestTheAccountNamesWhatASuccessorHasRevoked(t *testing.T) {
	const key = "remote.restore.secret.key=what keeps the users in a point"
	for _, name := range []string{"take-over", "restore", "lost points", "rehearsal"} {
		virtual.Run(t, name, func(t *testing.T) {
			store := memstore.New()
			old := startNode(t, store, key)
			old.kafka.CreateTopic("t", 1, -1)
			users, err := old.admin.AlterUserSCRAMs(old.ctx(), nil, []kadm.UpsertSCRAM{{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "x"}})
			require.NoError(t, errors.Join(err, users.Error()))
			request := bucketjob.Restore{At: old.awaitPoint(), Folder: old.Image().Bucket.ID}
			next := startNode(t, store, key)
			next.restore(bucketjob.Restore{})
			if name == "take-over" || name == "lost points" {
				old.Stop()
				next.takeOver(bucketjob.Restore{Accept: loss.Consent{"point"}})
			}
			users, err = next.admin.AlterUserSCRAMs(next.ctx(), []kadm.DeleteSCRAM{{User: "bob", Mechanism: kadm.ScramSha256}}, nil)
			require.NoError(t, errors.Join(err, users.Error()))
			folder := next.lose(store).Folder
			want := []string{"folder:" + folder + "=unknown?", "user:bob?"}
			switch name {
			case "lost points":
				require.NoError(t, store.Delete(t.Context(), slices.DeleteFunc(store.Keys(), func(key string) bool { return !strings.HasPrefix(key, folder) })))
				want = []string{"folder:" + folder + "?"}
			case "rehearsal":
				old.awaitPoint()
				want = nil
			}
			c := startNode(t, store, key)
			for range 2 {
				account := c.restore(request).Account
				wantEntries(t, account, want...)
				if want == nil {
					wantNoEntry(t, account, "folder", loss.KindUser)
				}
			}
		})
	}
}

func TestTheAccountNamesLaterSettingsOfTopics(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store, "log.retention.ms=86400000")
		old.kafka.CreateTopic("raised", 1, -1, "retention.ms=86400000", "max.message.bytes=9000")
		old.kafka.CreateTopic("same", 1, -1)
		earlier := old.awaitPoint()
		old.setTopic("raised", "retention.ms", "99999999")
		old.setTopic("raised", "min.compaction.lag.ms", "5")
		old.setTopic("same", "retention.ms", "86400000")
		old.lose(store)
		account := slices.DeleteFunc(startNode(t, store).restore(bucketjob.Restore{At: earlier}).Account,
			func(e loss.Entry) bool { return e.Kind != loss.KindSetting })
		wantEntries(t, account, "setting:raised: retention.ms?", "setting:raised: min.compaction.lag.ms?")
		if len(account) != 2 {
			t.Errorf("the account is %+v", account)
		}
	})
}

func TestATakeOverDoesNotAskForWhatAnEarlierOneAccepted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		first := startNode(t, store)
		first.kafka.CreateTopic("t", 1, -1)
		first.awaitPoint()
		second := startNode(t, store)
		second.restore(bucketjob.Restore{})
		first.kafka.WriteKeyed("t", "later")
		first.lose(store)
		second.takeOver(bucketjob.Restore{Accept: loss.Consent{"point"}})
		second.lose(store)
		third := startNode(t, store)
		if dry := third.takeOver(bucketjob.Restore{DryRun: true}); dry.Refusal != "" {
			t.Fatal(dry.Refusal)
		}
		third.takeOver(bucketjob.Restore{})
	})
}

func TestATakeOverFindsMissingObjectsBeforeItLocksTheOldClusterOut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		objects := dataKeys(store)
		c := startNode(t, store)
		folder := c.restore(bucketjob.Restore{}).Point.Folder
		require.NoError(t, store.Delete(t.Context(), objects))
		for _, dry := range []bool{true, false} {
			_, err := c.tryTakeOver(bucketjob.Restore{DryRun: dry})
			wantError(t, err, "cannot be read")
		}
		if _, fenced, err := tiering.Owners(t.Context(), store, folder); fenced || err != nil {
			t.Errorf("the old cluster is locked out: %v", err)
		}
	})
}
