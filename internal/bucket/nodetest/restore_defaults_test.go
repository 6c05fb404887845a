package nodetest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (c *cluster) wantSettings(topic, want string) {
	c.t.Helper()
	if got := fmt.Sprint(c.Image().Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic})); got != "map["+want+"]" {
		c.t.Errorf("%s has the settings %s, want %s", topic, got, want)
	}
}

const keepsAYear = "log.retention.hours=8760"

// loseTopicsOfThreeAges loses a cluster that keeps records for a year.
func loseTopicsOfThreeAges(t *testing.T) lostCluster {
	const month = 30 * 24 * time.Hour
	store := memstore.New()
	old := startNode(t, store, keepsAYear)
	old.kafka.CreateTopic("old", 1, -1)
	old.kafka.CreateTopic("young", 1, -1)
	old.kafka.CreateTopic("expiring", 1, -1, "retention.ms=1800000")
	for topic, age := range map[string]time.Duration{"old": month, "young": 0, "expiring": 0} {
		record := &kgo.Record{Topic: topic, Value: []byte("a"), Timestamp: time.Now().Add(-age)}
		old.kafka.Send(record)
		old.awaitObjects(topic, 1)
	}
	return old.lose(store)
}

func TestTheNewClustersDefaultsDeleteNothing(t *testing.T) {
	virtual.Run(t, "the same defaults", func(t *testing.T) {
		c := startNode(t, loseTopicsOfThreeAges(t).store, keepsAYear)
		if r := c.restore(bucketjob.Restore{DryRun: true}); !hasNote(r, "--keep-expired", ": expiring.") {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.restore(bucketjob.Restore{KeepExpired: true})
		c.wantSettings("old", "")
		c.wantSettings("expiring", "retention.ms:-1")
	})
	virtual.Run(t, "other static defaults", func(t *testing.T) {
		c := startNode(t, loseTopicsOfThreeAges(t).store, "log.retention.bytes=1", "log.cleanup.policy=compact,delete", "log.remote.storage.enable=false",
			"offsets.retention.minutes=1")
		r := c.restore(bucketjob.Restore{})
		wantEntries(t, r.Account, "group:*?")
		if !hasNote(r, "retention.ms=31536000000", ": old, young.") {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.wantSettings("old", "cleanup.policy:delete remote.storage.enable:true retention.bytes:-1 retention.ms:31536000000")
	})
	virtual.Run(t, "a default of another node", func(t *testing.T) {
		store := loseTopicsOfThreeAges(t).store
		c := through(t, virtual.StartCluster(t, brokertest.Logger(t), store, withDefaults([]string{keepsAYear})...).Nodes[0], store)
		require.Eventually(t, func() error {
			_, err := c.admin.AlterBrokerConfigs(c.ctx(), []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("1000")}}, 3)
			return err
		})
		c.restore(bucketjob.Restore{})
		c.wantSettings("old", "retention.ms:31536000000")
	})
	virtual.Run(t, "a point without defaults", func(t *testing.T) {
		lost := loseTopicsOfThreeAges(t)
		lost.Defaults = nil
		_, err := lost.Write(t.Context(), lost.store, "")
		require.NoError(t, err)
		c := startNode(t, lost.store, "log.cleanup.policy=compact")
		if r := c.restore(bucketjob.Restore{}); !hasNote(r, "earlier release") {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.wantSettings("old", "cleanup.policy:delete retention.ms:-1")
		c.wantSettings("young", "cleanup.policy:delete retention.ms:-1")
	})
}

func TestKeepExpiredCanBeAddedLater(t *testing.T) {
	virtual.Run(t, "in time", func(t *testing.T) {
		c := startNode(t, loseTopicsOfThreeAges(t).store, keepsAYear)
		c.restore(bucketjob.Restore{})
		wantEntries(t, c.takeOver(bucketjob.Restore{DryRun: true}).Account, "retention:expiring=unknown?")
		c.restore(bucketjob.Restore{KeepExpired: true, DryRun: true})
		c.wantSettings("expiring", "retention.ms:1800000")
		if r := c.takeOver(bucketjob.Restore{KeepExpired: true}); len(r.Account) != 1 { // the tail
			t.Errorf("the account is %+v", r.Account)
		}
		c.wantSettings("expiring", "retention.ms:-1")
		c.wantSettings("old", "")
	})
	virtual.Run(t, "too late", func(t *testing.T) {
		c := startNode(t, loseTopicsOfThreeAges(t).store, keepsAYear, "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=0")
		c.restore(bucketjob.Restore{})
		_, err := c.admin.AlterTopicConfigs(c.ctx(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "expiring")
		require.NoError(t, err)
		require.Until(t, "the record expires", func() bool { return c.Image().Topics.ByName("expiring").StartOf(0) == 1 })
		wantEntries(t, c.takeOver(bucketjob.Restore{KeepExpired: true}).Account, "retention:expiring=1?")
		wantEntries(t, c.takeOver(bucketjob.Restore{DeleteOldPoints: true}).Account, "retention:expiring=1?")
	})
}

func TestKeepExpiredCoversRetentionBytes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("copied", 1, -1, "retention.bytes=5000", "retention.ms=1800000")
		old.kafka.CreateTopic("tail", 1, -1, "retention.bytes=1000")
		old.kafka.CreateTopic("roomy", 1, -1, "retention.bytes=1000000")
		old.kafka.WriteKeyed("copied", long(8)...)
		old.awaitObjects("copied", 2)
		old.awaitPoint()
		old.kafka.WriteKeyed("tail", long(1)...)
		old.kafka.WriteKeyed("roomy", long(1)...)
		c := startNode(t, old.lose(store).store)
		if r := c.restore(bucketjob.Restore{DryRun: true}); !hasNote(r, "--keep-expired", ": copied, tail.") {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.restore(bucketjob.Restore{KeepExpired: true})
		c.wantSettings("copied", "retention.bytes:-1 retention.ms:-1")
		c.wantSettings("tail", "retention.bytes:-1")
		c.wantSettings("roomy", "retention.bytes:1000000")
	})
}
