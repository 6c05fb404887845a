package nodetest_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// shareCase is a test with a topic of two partitions, and a group, both with its name.
type shareCase struct {
	*testing.T
	b      *brokertest.Broker
	client *testclient.Client
	name   string
}

func (c shareCase) share(settings ...string) sharedTopic {
	return shareTopic(c.T, c.client, c.name, c.name, settings...)
}

func (c shareCase) enqueue(n int) { c.client.SendCopies(n, kgo.Record{Topic: c.name}) }

func TestShareGroupsOnOneNode(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1")
	client := b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	f := func(name string, test func(shareCase)) {
		t.Run(name, func(t *testing.T) {
			b.Client().CreateTopic(name, 2, 1)
			test(shareCase{t, b, client, name})
		})
	}
	f("start", shareCase.beginsWhereItsSettingSays)
	f("bytes", shareCase.sendsTheProducersBytes)
	f("turns", shareCase.partitionsTakeTurns)
	f("transactions", shareCase.skipsAbortedRecords)
	f("deleted", shareCase.followsTheLogStart)
	f("connection", shareCase.releasesWithTheSession)
	f("refusals", shareCase.refusesBadRequests)
	f("consumers", shareCase.servesFranzGo)
	f("stop", shareCase.survivesARestart)
}

func (c shareCase) beginsWhereItsSettingSays() {
	c.client.SendCopies(2, kgo.Record{Topic: c.name, Timestamp: time.Now().Add(-2 * time.Hour)})
	c.enqueue(1)
	for reset, want := range map[string]string{"earliest": "0:0-2×1", "by_duration:PT1H": "0:2-2×1", "latest": ""} {
		s := shareTopic(c.T, c.client, reset, c.name, "share.auto.offset.reset="+reset).session(c.b, "a")
		s.MaxWaitMillis = 0
		s.gets(want)
	}
}

func (c shareCase) sendsTheProducersBytes() {
	batch := brokertest.GoodBatch(record.CodecGzip, make([]byte, 1000))
	s := c.share().session(c.b, "a")
	s.MinBytes = int32(2 * len(batch))
	s.send()
	for range 2 {
		brokertest.ProduceTo(c.b.Raw(c), c.name, batch)
	}
	got := s.receives(fmt.Sprintf("0:0-%d×1", 2*batch.Count()-1)).Topics[0].Partitions[0].Records
	if len(got) != 2*len(batch) || bytes.Count(got, batch.Payload()) != 2 {
		c.Errorf("got %x, want twice %x", got, batch)
	}
}

func (c shareCase) partitionsTakeTurns() {
	c.enqueue(3)
	c.client.SendCopies(3, kgo.Record{Topic: c.name, Partition: 1})
	s := c.share().session(c.b, "a")
	s.MaxBytes = 1
	s.gets("0:0-0×1")
	s.gets("1:0-0×1")
	s.MaxBytes, s.MaxRecords = 1<<20, 3
	s.gets("0:1-2×1 1:1-1×1")
}

func (c shareCase) skipsAbortedRecords() {
	producer := c.b.Client(kgo.TransactionalID(c.name), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	defer producer.Close()
	for i := range 4 { // aborted, committed, aborted, open; each two records and a marker
		err := producer.BeginTransaction()
		producer.SendCopies(2, kgo.Record{Topic: c.name})
		if err == nil && i < 3 {
			err = producer.EndTransaction(brokertest.Context(c), i == 1)
		}
		require.NoError(c, err)
	}
	shareTopic(c.T, c.client, "uncommitted", c.name).session(c.b, "a").gets("0:0-1×1 0:3-4×1 0:6-7×1 0:9-10×1")
	shareTopic(c.T, c.client, "committed", c.name, "share.isolation.level=read_committed").session(c.b, "a").gets("0:3-4×1")
	s := c.share("share.isolation.level=read_committed").session(c.b, "a")
	s.MaxRecords = 1 // reads begin within transactions
	s.gets("0:3-3×1")
	s.gets("0:4-4×1")
	s.send()
	require.NoError(c, producer.EndTransaction(brokertest.Context(c), kgo.TryCommit))
	s.receives("0:9-9×1")
}

func (c shareCase) followsTheLogStart() {
	c.enqueue(6)
	s := c.share().session(c.b, "a")
	s.MaxRecords = 1
	s.gets("0:0-0×1")
	deleteRecordsBefore(c.T, c.client.Admin, c.name, 4)
	s.gets("0:4-4×1")
	s.accepting(0, 0).gets("0:5-5×1")
}

func (c shareCase) releasesWithTheSession() {
	c.enqueue(2)
	topic := c.share("share.record.lock.duration.ms=60000")
	dies, closes := topic.session(c.b, "dies"), topic.session(c.b, "closes")
	dies.gets("0:0-1×1")
	dies.send()
	dies.Close()
	closes.gets("0:0-1×2")
	closes.ShareSessionEpoch = -1
	closes.accepting(0, 0).gets("")
	topic.session(c.b, "stays").gets("0:1-1×3")
}

func (c shareCase) refusesBadRequests() {
	topic := c.share()
	f := func(want string, change func(*shareSession)) {
		c.Helper()
		s := topic.session(c.b, "a")
		s.MaxWaitMillis = 0
		s.gets("")
		change(s)
		s.gets(want)
	}
	f("INVALID_REQUEST", func(s *shareSession) { s.GroupID = nil })
	f("INVALID_REQUEST", func(s *shareSession) { s.MemberID = new(strings.Repeat("m", 37)) })
	f("INVALID_REQUEST", func(s *shareSession) { s.ShareAcquireMode = 2 })
	f("INVALID_REQUEST", func(s *shareSession) { s.IsRenewAck = true })
	f("INVALID_REQUEST", func(s *shareSession) { s.accepting(0, 0).ShareSessionEpoch = 0 })
	f("INVALID_RECORD_STATE", func(s *shareSession) { s.accepting(0, 1<<62) })
	f("INVALID_SHARE_SESSION_EPOCH", func(s *shareSession) { s.ShareSessionEpoch++ })
	f("UNKNOWN_TOPIC_OR_PARTITION", func(s *shareSession) { s.Topics[0].Partitions[0].Partition = -1 })
	f("UNKNOWN_TOPIC_ID UNKNOWN_TOPIC_ID", func(s *shareSession) { s.Topics[0].TopicID[0]++ })
	f("UNKNOWN_TOPIC_OR_PARTITION UNKNOWN_TOPIC_OR_PARTITION", func(s *shareSession) { s.GroupID, s.ShareSessionEpoch = new("none"), 0 })
	f("SHARE_SESSION_NOT_FOUND", func(s *shareSession) { // it does not keep so many that do not exist
		for p := range int32(5000) {
			s.Topics[0].Partitions = append(s.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
		}
		s.send()
		s.answer()
	})
}

func (c shareCase) survivesARestart() {
	c.enqueue(3)
	topic := c.share()
	s := topic.session(c.b, "a")
	s.gets("0:0-2×1")
	c.enqueue(1)
	s.accepting(1, 2).gets("0:3-3×1")
	s.send()
	c.b.Stop()
	s = topic.session(brokertest.Start(c, c.b.Dir, "offsets.topic.num.partitions=1"), "b")
	s.send()
	// The end of the first delivery may have been stored or not.
	if _, got := s.answer(); strings.ReplaceAll(got, "×2", "×1") != "0:0-0×1 0:3-3×1" {
		c.Errorf("got %q", got)
	}
}

func TestShareFetchIsThrottledButStillAcknowledges(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "user", "ANONYMOUS", "consumer_byte_rate", 10)
	topic := shareTopic(t, b.Client(), "g", "t")
	s := topic.session(b, "a")
	if resp := s.gets("0:0-0×1"); resp.ThrottleMillis == 0 {
		t.Error("not throttled")
	}
	b.Client().Send(&kgo.Record{Topic: "t"})
	s.Raw = b.Raw(t) // the first connection is muted
	s.accepting(0, 1).gets("INVALID_REQUEST")
}

// The new leader lacks records that were acknowledged, and has others at their offsets before the
// group comes back.
func TestShareGroupGetsTheRecordsAfterAnUncleanElection(t *testing.T) {
	t.Parallel()
	d := startUncleanCluster(t)
	d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...)
	topic := shareTopic(t, d.c.Client(), "g", uncleanTopic)
	resp := topic.session(d.c.Nodes[2], "a").getsInTheEnd(t, "NOT_LEADER_FOR_PARTITION")
	if resp.Topics[0].Partitions[0].CurrentLeader.LeaderID != 1 || len(resp.NodeEndpoints) != 1 || resp.NodeEndpoints[0].NodeID != 1 {
		t.Errorf("the leader is not named: %+v", resp)
	}
	d.awaitLeader(uncleanTopic, 1, 1, 2)
	d.loseISR(func() {
		d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...)
		s := topic.session(d.c.Nodes[0], "a")
		s.getsInTheEnd(t, "0:0-19×1")
		s.MaxRecords = 0
		s.accepting(0, 19).gets("")
	})
	require.NoError(t, d.elect(kadm.ElectLiveReplica, uncleanTopic))
	d.awaitLeader(uncleanTopic, 2, 2)
	d.c.Client().Write(uncleanTopic, testclient.Numbers(15)...)
	topic.session(d.c.Nodes[1], "a").getsInTheEnd(t, "0:10-24×1")
}
