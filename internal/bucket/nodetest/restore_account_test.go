package nodetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// wantEntries fails unless an account has the entries, written as "KIND:NAME=OFFSETS", with "?" after an expected one.
func wantEntries(t *testing.T, account loss.Account, wanted ...string) {
	t.Helper()
	var got []string
	for _, e := range account {
		text := e.Kind + ":" + e.Name
		if e.Offsets != nil {
			text += "=" + e.Offsets.String()
		}
		if e.Expected {
			text += "?"
		}
		got = append(got, text)
	}
	for _, want := range wanted {
		if !slices.Contains(got, want) {
			t.Errorf("the account %q lacks %q", got, want)
		}
	}
}

// copyRecord writes a record that fills an object, and waits until the store has it.
func (c *cluster) copyRecord(topic string, at time.Time) {
	c.t.Helper()
	r := &kgo.Record{Topic: topic, Key: []byte("k"), Value: make([]byte, 5000), Timestamp: at}
	c.kafka.Send(r)
	require.Until(c.t, "the record is copied", func() bool { return int64(c.Image().Topics.ByName(topic).RemoteOf(0).End) > r.Offset })
}

// loseWithoutLaterPoints loses a cluster whose last restore point has one record of topic t. It has then done more.
func loseWithoutLaterPoints(t *testing.T, more func(*cluster), settings ...string) *memstore.Store {
	store := memstore.New()
	old := startNode(t, store, settings...)
	old.kafka.CreateTopic("t", 1, -1)
	old.kafka.WriteKeyed("t", "a")
	old.awaitPoint()
	bucket := old.Image().Bucket
	more(old)
	old.Stop()
	require.NoError(t, store.Delete(t.Context(), slices.DeleteFunc(store.Keys(), func(key string) bool {
		later := strings.HasPrefix(key, point.PointsPrefix(bucket.ID)) && key > bucket.Newest.Key
		return !later && key != point.NewestKey(bucket.ID)
	})))
	return store
}

func TestRecordsThatTheBucketHasBeyondItsNewestPoint(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		after, age time.Duration
		topic      string
		takesOK    bool
	}{
		"just before the crash":   {topic: "t", takesOK: true},
		"after a stale point":     {after: 6 * time.Second, topic: "t"},
		"with an old timestamp":   {age: day, topic: "t"},
		"in a topic that is new":  {after: 6 * time.Second, topic: "new"},
		"in a topic just created": {topic: "new", takesOK: true},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			entry := "partition:t-0=unknown (at least 1)"
			c := startNode(t, loseWithoutLaterPoints(t, func(old *cluster) {
				time.Sleep(test.after)
				if test.topic != "t" {
					old.kafka.CreateTopic(test.topic, 1, -1)
					entry = fmt.Sprintf("topic:%s=unknown (at least 1)", old.Image().Topics.ByName(test.topic).ID)
				}
				old.copyRecord(test.topic, time.Now().Add(-test.age))
			}))
			dry := c.restore(bucketjob.Restore{DryRun: true})
			wantEntries(t, dry.Account, entry+"?", "tail:after "+formatTime(dry.Point.Time)+"=unknown?")
			if dry.Refusal != "" {
				t.Fatalf("the dry run is refused: %s", dry.Refusal)
			}
			wantEntries(t, c.restore(bucketjob.Restore{}).Account, entry+"?")
			if _, err := c.tryTakeOver(bucketjob.Restore{}); !test.takesOK {
				wantError(t, err, "add --allow-loss")
				wantEntries(t, c.takeOver(bucketjob.Restore{AllowLoss: true}).Account, entry)
			}
			c.takeOver(bucketjob.Restore{})
			c.want("t", "0=a next=1")
		})
	}
}

func TestATakeOverNoticesAClusterThatCopiesWithoutPoints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const lag = "remote.storage.lag.max.ms=5000"
		c := startNode(t, loseWithoutLaterPoints(t, func(old *cluster) {
			time.Sleep(11 * time.Second)
			old.copyRecord("t", time.Now())
		}, lag), lag)
		_, err := c.tryRestore(bucketjob.Restore{TakeOver: true, AllowLoss: true})
		wantError(t, err, "has written records")
	})
}

func TestATakeOverKeepsWhatTheOldClusterWroteAfterTheRestore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("t", 1, -1)
		old.kafka.WriteKeyed("t", "a")
		old.awaitPoint()
		c := startNode(t, store)
		restored := formatTime(c.restore(bucketjob.Restore{}).Point.Time)
		old.kafka.WriteKeyed("t", "later")
		old.awaitPoint()
		old.Stop()

		wantEntries(t, c.restore(bucketjob.Restore{}).Account, "partition:t-0=unknown (at least 1)?")
		_, err := c.tryTakeOver(bucketjob.Restore{})
		wantError(t, err, "than the restored one of "+restored)
		wantError(t, err, "--allow-loss")
		_, err = c.tryTakeOver(bucketjob.Restore{Accept: loss.Consent{"partition", "point:" + restored}})
		wantError(t, err, "--accept")
		wantEntries(t, c.takeOver(bucketjob.Restore{Accept: loss.Consent{"point"}}).Account, "partition:t-0=unknown (at least 1)?")
		c.takeOver(bucketjob.Restore{}) // the loss has been allowed
	})
}

func TestTheAccountOfAnEarlierPoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		for _, topic := range []string{"t", "same", "recreated"} {
			old.kafka.CreateTopic(topic, 1, -1)
			old.kafka.WriteKeyed(topic, "a")
		}
		old.kafka.CreateTopic("untiered", 1, -1, "remote.storage.enable=false")
		old.kafka.WriteKeyed("untiered", "a", "b")
		earlier := old.awaitPoint()
		old.kafka.WriteKeyed("t", "mistake")
		_, err := old.admin.CreatePartitions(old.ctx(), 1, "t")
		require.NoError(t, err)
		old = through(t, old.Node, store) // its client knows the new partition
		old.kafka.Send(&kgo.Record{Topic: "t", Partition: 1})
		_, err = old.admin.DeleteTopic(old.ctx(), "recreated")
		require.NoError(t, err)
		old.kafka.CreateTopic("recreated", 1, -1)
		old.kafka.CreateTopic("new", 1, -1)
		old.kafka.WriteKeyed("new", "a", "b", "c")
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		newest := c.restore(bucketjob.Restore{DryRun: true})
		wantEntries(t, newest.Account, "partition:untiered-0=unknown (at least 2)?", "topic:recreated?")
		if len(newest.Account) != 3 {
			t.Errorf("the newest point loses %+v", newest.Account)
		}
		lost := []string{"partition:t-0=unknown (at least 1)", "partition:t-1=unknown (at least 1)", "topic:new=unknown (at least 3)"}
		account := c.restore(bucketjob.Restore{At: earlier}).Account
		wantEntries(t, account, lost[0]+"?", lost[1]+"?", lost[2]+"?", "topic:recreated=unknown?", "point:"+formatTime(newest.Point.Time)+"?")
		if slices.ContainsFunc(account, func(e loss.Entry) bool { return strings.HasPrefix(e.Name, "same") }) {
			t.Errorf("the account is %+v", account)
		}
		wantEntries(t, c.takeOver(bucketjob.Restore{}).Account, lost[0]+"?", lost[1]+"?", lost[2]+"?")
		_, err = c.tryTakeOver(bucketjob.Restore{DeleteOldPoints: true})
		wantError(t, err, "--allow-loss")
		wantEntries(t, c.takeOver(bucketjob.Restore{DeleteOldPoints: true, AllowLoss: true}).Account, lost...)
		c.want("t", "0=a next=1")
	})
}

func TestATakeOverThatUndoesADeletionLosesNoRecord(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("t", 1, -1)
		old.kafka.WriteKeyed("t", "a")
		earlier := old.awaitPoint()
		_, err := old.admin.DeleteRecords(old.ctx(), kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
		require.NoError(t, err)
		old.awaitPoint()
		old.Stop()
		c := startNode(t, store)
		c.takeOver(bucketjob.Restore{At: earlier})
		c.want("t", "0=a next=1")
	})
}

func TestARestoreAfterAllRecordsHaveExpired(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("t", 1, -1, "retention.ms=60000")
		old.kafka.CreateTopic("table", 1, -1, "retention.ms=60000", "cleanup.policy=compact")
		old.kafka.WriteKeyed("t", "a")
		old.kafka.WriteKeyed("table", "a")
		old.awaitPoint()
		old.Stop()
		early := startNode(t, store.Clone())
		wantEntries(t, early.restore(bucketjob.Restore{DryRun: true}).Account, "retention:t=unknown?")
		early.Stop()

		time.Sleep(time.Minute + time.Second)
		c := startNode(t, store)
		_, err := c.tryRestore(bucketjob.Restore{})
		wantError(t, err, "retention t: retention.ms is 60000, and all its records have expired")
		wantError(t, err, "--keep-expired")
		if r := c.restore(bucketjob.Restore{KeepExpired: true}); len(r.Account) != 1 {
			t.Errorf("the account is %+v", r.Account)
		}
		c.want("t", "0=a next=1")
	})
}

// The point has no base, so nothing tells which transactions touch it.
func TestTheAccountOfAPartitionThatWasHeldBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		lost := loseThreeTopics(t)
		id := lost.Image.Topics.ByName("quiet").ID
		lost.Partitions[id][0].Coverage = point.FirstCopy
		lost.HeldBack = []point.HeldBack{{Topic: id, Since: lost.Time - 1000, Reason: "it has no leader", Transactions: true}}
		folder, err := point.List(t.Context(), lost.store, lost.Folder)
		require.NoError(t, err)
		for _, name := range folder.Points {
			require.NoError(t, lost.store.Delete(t.Context(), []string{name.Key}))
		}
		_, err = lost.Write(t.Context(), lost.store, "")
		require.NoError(t, err)
		c := startNode(t, lost.store)
		_, err = c.tryRestore(bucketjob.Restore{})
		wantError(t, err, "it has no leader")
		wantError(t, err, "may be restored in part")
		wantEntries(t, c.restore(bucketjob.Restore{AllowLoss: true}).Account, "partition:quiet-0=unknown", "transaction:*=unknown")
	})
}
