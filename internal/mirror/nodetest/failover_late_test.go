package nodetest_test

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// link is the way from a source to its mirror. It withholds the batches of the topic "slow" from an offset on, and counts the rest.
type link struct {
	*sites
	limit, bytes atomic.Int64
}

// startLinked is startPair through a link that withholds all later records of "slow".
func startLinked(t *testing.T, topics ...string) *link {
	l := &link{sites: newSites(t)}
	l.limit.Store(1)
	for _, name := range topics {
		l.source.kafka.CreateTopic(name, 1, 1)
		l.source.kafka.Write(name, "a")
	}
	var slow [16]byte // looked up once, since a response can outlive its topic
	if topic := l.sourceNode.Image().Topics.ByName("slow"); topic != nil {
		slow = topic.ID
	}
	l.dialSource = func(ctx context.Context, address string) (net.Conn, error) {
		return l.dialFiltered(ctx, address, func(topic [16]byte, b record.Batch) bool {
			l.bytes.Add(int64(len(b)))
			return topic != slow || int64(b.BaseOffset()) < l.limit.Load()
		})
	}
	l.startTarget(t, slog.DiscardHandler)
	l.target.mirror(l.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.IntervalMs = 1000 })
	for _, name := range topics {
		l.target.awaitCheckpoint(l.targetNode, name, 1)
	}
	return l
}

// passUpTo raises the limit between two responses. In the middle of one, the link would drop a batch and pass the next.
func (l *link) passUpTo(limit int64) {
	synctest.Wait()
	l.limit.Store(limit)
}

// transact commits a transaction of 20 records in each topic. Fewer might be taken for a gap at the end of a log.
func (s *sites) transact(id string, topics ...string) {
	t := s.source.t
	producer := sideOf(t, s.sourceNode.Options(), kgo.TransactionalID(id))
	require.NoError(t, producer.kafka.BeginTransaction())
	for _, name := range topics {
		producer.kafka.Write(name, slices.Repeat([]string{id}, 20)...)
	}
	require.NoError(t, producer.kafka.EndTransaction(producer.ctx, kgo.TryCommit))
}

func (s *side) counts(topics ...string) (records []int) {
	for _, name := range topics {
		records = append(records, len(s.read(name)[0]))
	}
	return records
}

func TestAPartitionThatIsBehindHoldsBackOnlyItsTransactions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		topics := []string{"slow", "joined", "apart", "plain"}
		l := startLinked(t, topics...)
		l.transact("both", "slow", "joined")
		l.transact("other", "apart")
		l.source.commit("g", "plain", 1)
		l.source.kafka.Write("plain", "b")
		l.target.awaitCheckpoint(l.targetNode, "plain", 2)
		l.target.awaitCheckpoint(l.targetNode, "apart", 22)

		// The copy gets as far as an earlier cut, and stays behind the newest.
		l.transact("both", "slow", "joined")
		l.source.kafka.Write("plain", "c")
		l.target.awaitCheckpoint(l.targetNode, "plain", 3)
		l.passUpTo(22)
		l.target.awaitCheckpoint(l.targetNode, "joined", 22)
		l.sourceNode.Stop()
		l.needsConsent(mirrorjob.Failover{}, "partition:joined-0", "partition:slow-0")
		if got := l.target.counts(topics...); !slices.Equal(got, []int{21, 21, 21, 3}) || l.target.committed("g", "plain", 0).At != 1 {
			t.Errorf("the topics have %v records", got)
		}
	})
}

func TestAPlainPartitionThatIsBehindKeepsAllAndRejoins(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		l := startLinked(t, "slow", "plain")
		l.passUpTo(5)
		l.source.kafka.Write("slow", slices.Repeat([]string{"b"}, 30)...)
		l.source.kafka.Write("plain", "b")
		l.target.awaitCheckpoint(l.targetNode, "plain", 2)
		plan := l.target.mustFailover(mirrorjob.Failover{DryRun: true})
		if !slices.Equal(namesOf(plan.Exceptions), []string{"partition:slow-0"}) || plan.Partitions[1].End != 5 {
			t.Errorf("the plan is %+v", plan)
		}
		l.passUpTo(100)
		l.target.awaitCheckpoint(l.targetNode, "slow", 31)
		l.sourceNode.Stop()
		for _, e := range l.target.mustFailover(mirrorjob.Failover{}).Account {
			if e.Notice && e.Name == loss.All { // a row that only the source could tell
				continue
			}
			if _, known := e.Offsets.Value(); known || !e.Expected {
				t.Errorf("the account has %+v", e)
			}
		}
	})
}

func TestAPartitionThatIsOfflineAtTheSourceCostsTheOthersNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, slog.New(slog.DiscardHandler), nil, small()...)
		first := cluster.Nodes[0]
		s := &sites{sourceNode: first, source: sideOf(t, first.Options()), dialSource: first.Dial}
		_, err := s.source.CreateTopic(s.source.ctx, 1, 3, nil, "orders")
		require.NoError(t, err)
		s.source.kafka.CreateTopic("scratch", 3, 1)
		for p := range int32(3) {
			s.source.kafka.WriteTo("scratch", p, "a")
		}
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(first.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.IntervalMs = 1000 })
		s.target.awaitCheckpoint(s.targetNode, "scratch", 1)
		cluster.Stop(3)
		s.source.kafka.Write("orders", "a", "b")
		s.target.awaitCheckpoint(s.targetNode, "orders", 2)
		cluster.Stop(1, 2)
		s.target.mustFailover(mirrorjob.Failover{})
		if orders, scratch := s.target.read("orders"), s.target.read("scratch"); len(orders[0]) != 2 || len(scratch) != 3 {
			t.Errorf("the topics have %v and %v", orders, scratch)
		}
	})
}

// The login may not list transactions, so an open one stops all checkpoints.
func TestRecordsThatWereCopiedLongAgoAreTruncatedOnlyWithConsent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		s.source.kafka.Write("t", "a")
		s.target.mirror(s.sourceNode.Addr, noSchemas)
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		s.openTransaction(t)
		s.source.kafka.Write("t", "b")
		require.Until(t, "the checkpoint is overdue", func() bool {
			return note.CheckpointOverdue.Of(s.targetNode.Image().Mirrors.ByName(mirrorName))
		})
		s.sourceNode.Stop()
		s.needsConsent(mirrorjob.Failover{}, "partition:t-0")
	})
}

func TestWhatFollowsAnOpenTransactionIsSearchedOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const size = 100_000
		l := startLinked(t, "t")
		l.transactor = sideOf(t, l.sourceNode.Options(), kgo.TransactionalID("open"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		require.NoError(t, l.transactor.kafka.BeginTransaction())
		l.transactor.kafka.Write("t", strings.Repeat("x", size))
		for end := range model.Offset(5) {
			l.source.kafka.Write("t", "b")
			l.target.awaitCheckpoint(l.targetNode, "t", end+3)
		}
		if read := l.bytes.Load(); read > 3*size {
			t.Errorf("the mirror has read %d bytes", read)
		}
		l.sourceNode.Stop()
		l.target.mustFailover(mirrorjob.Failover{})
		if got := l.target.counts("t"); got[0] != 6 {
			t.Errorf("the topic has %d records", got[0])
		}
	})
}

func TestAnIdleSourceIsSearchedSeldom(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		s.source.kafka.CreateTopic("t", 200, 1)
		s.source.kafka.Write("t", "a")
		s.source.commit("g", "t", 0)
		var requested atomic.Int64
		s.dialSource = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := s.sourceNode.Dial(ctx, address)
			return counted{conn, &requested}, err
		}
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.IntervalMs = 1000 })
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		require.Until(t, "ten seconds pass without a search", func() bool {
			before := requested.Load()
			time.Sleep(10 * time.Second)
			return requested.Load() == before
		})
		stored := s.targetNode.Image().Mirrors.ByName(mirrorName).Checkpoint
		s.source.commit("g", "t", 1)
		time.Sleep(3 * time.Second)
		if s.targetNode.Image().Mirrors.ByName(mirrorName).Checkpoint == stored {
			t.Error("a commit has not ended the idle period")
		}
	})
}

// counted counts the ListOffsets requests for many partitions.
type counted struct {
	net.Conn
	requests *atomic.Int64
}

func (c counted) Write(frame []byte) (int, error) {
	if len(frame) > 2000 && binary.BigEndian.Uint16(frame[4:]) == uint16(kmsg.ListOffsets) {
		c.requests.Add(1)
	}
	return c.Conn.Write(frame)
}

func TestATrialReadNeedsConsentInAFailover(t *testing.T) {
	for name, f := range map[string]mirrorjob.Failover{"checkpoint": {}, "keep all": {KeepAll: true}} {
		virtual.Run(t, name, func(t *testing.T) {
			s := startPair(t, slog.DiscardHandler, "t")
			s.source.kafka.Write("t", "b")
			s.target.awaitCheckpoint(s.targetNode, "t", 2)
			s.awaitOffset("g", "t", 1)
			s.target.commit("g", "t", 2)
			s.target.commit("only-here", "t", 2)
			require.Until(t, "the move is noted", func() bool {
				return note.Moves.Of(s.targetNode.Image().Mirrors.ByName(mirrorName), struct{ Group, Topic string }{"g", "t"}).HasPosition()
			})
			s.sourceNode.Stop()
			s.needsConsent(f, "group:g")
		})
	}
}

func TestAPromotionAsksIfTheCopyHasDeletedWhatTheSourceKeeps(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		s.source.kafka.CreateTopic("t", 1, 1)
		s.source.kafka.Write("t", "a", "b")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, func(spec *model.MirrorSpec) {
			spec.Settings = map[string]string{"retention.ms": "1000", "segment.ms": "1000"}
		})
		s.target.awaitCheckpoint(s.targetNode, "t", 2)
		require.Until(t, "the copy's records expire", func() bool {
			starts, _ := s.target.ListStartOffsets(s.target.ctx, "t")
			return starts["t"][0].Offset == 2
		})
		r, err := mirrors.Client{Cluster: s.target.Cluster}.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{Ask: true})
		require.NoError(t, err)
		if !r.Planned || s.phase("t") != model.MirrorFollowing || len(r.Account) != 1 || r.Account[0].Offsets.String() != "2" {
			t.Errorf("the result is %+v", r)
		}
	})
}

func TestATopicThatTheSourceHasDeletedBlocksNoSwitch(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "deleted", "other")
		_, err := s.source.DeleteTopics(s.source.ctx, "deleted")
		require.NoError(t, err)
		require.Until(t, "the deletion is known", func() bool { return s.targetNode.Image().Topics.ByName("deleted").DeletedAtSource() })
		admin := mirrors.Client{Cluster: s.target.Cluster}
		for _, d := range []mirrorjob.Drill{{}, {End: true}} {
			_, err := admin.Run(s.target.ctx, mirrorjob.Request{Mirror: mirrorName, Drill: &d})
			require.NoError(t, err)
		}
		r, err := admin.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{Fence: true, Ask: true})
		require.NoError(t, err)
		for _, topic := range r.Topics {
			if topic.Deleted != (topic.Name == "deleted") {
				t.Errorf("the result has %+v", topic)
			}
		}
		s.target.kafka.Write("deleted", "here")
		if got := valuesOf(s.target.read("deleted")[0]); !slices.Equal(got, []string{"a", "here"}) ||
			len(r.Account) != 1 || !isNoticeOfDeleted(r.Account[0], "deleted") {
			t.Errorf("the topic has %q, and the result is %+v", got, r)
		}
	})
}

func TestATopicThatWasPromotedAndDeletedIsInTheAccount(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "gone", "other")
		admin := mirrors.Client{Cluster: s.target.Cluster}
		_, err := admin.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{Topics: []string{"gone"}})
		require.NoError(t, err)
		_, err = s.target.DeleteTopics(s.target.ctx, "gone")
		require.NoError(t, err)
		r, err := admin.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{})
		require.NoError(t, err)
		if len(r.Account) != 1 || r.Account[0].Name != "gone" || !r.Account[0].Expected {
			t.Errorf("the account is %+v", r.Account)
		}
	})
}
