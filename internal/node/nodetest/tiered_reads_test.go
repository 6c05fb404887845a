package nodetest_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// twin is partition 0 of topic t. What it answers before it is tiered is what it has to answer afterwards.
type twin struct {
	t      *testing.T
	client *testclient.Client
	admin  *kadm.Client
	// since is before all records' timestamps. They lie in the future, so that no marker has the greatest.
	since   time.Time
	written int
}

func twinSettings() []string {
	return []string{"remote.storage.object.bytes=1000",
		"remote.log.copy.interval.ms=50", "log.retention.check.interval.ms=50", "remote.storage.lag.max.ms=-1",
		"transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"}
}

func newTwin(t *testing.T, cl *testclient.Client, replicas ...int32) *twin {
	cl.CreateTopicOn("t", [][]int32{replicas}, "segment.ms=1", "min.insync.replicas=1")
	return &twin{t: t, client: cl, admin: cl.Admin, since: time.Now().Add(30 * time.Minute)}
}

// fill has two producers write overlapping transactions, of which every third is aborted. Timestamps go up and down.
func (w *twin) fill(newClient func(...kgo.Opt) *testclient.Client, transactions int) {
	ctx := brokertest.Context(w.t)
	var producers [2]*testclient.Client
	for i := range producers {
		producers[i] = newClient(kgo.TransactionalID(fmt.Sprint("twin", i)), kgo.DefaultProduceTopic("t"),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(10*time.Millisecond))
	}
	write := func(p *testclient.Client) {
		var records []*kgo.Record
		for range 2 {
			at := w.since.Add(time.Duration(w.written*7%23) * time.Second)
			records = append(records, &kgo.Record{Value: fmt.Appendf(nil, "%0100d", w.written), Timestamp: at})
			w.written++
		}
		p.Send(records...)
	}
	for i := range transactions + 1 {
		if next := producers[i%2]; i < transactions {
			require.NoError(w.t, next.BeginTransaction())
			write(next)
		}
		if previous := producers[(i+1)%2]; i > 0 {
			write(previous)
			require.NoError(w.t, previous.EndTransaction(ctx, i%3 != 0))
		}
	}
	require.Until(w.t, "all markers are written", func() bool {
		stable, err := w.admin.ListCommittedOffsets(ctx, "t")
		return err == nil && stable["t"][0].Offset == w.listed(-1)
	})
}

// listed returns an offset from ListOffsets, once there is a leader.
func (w *twin) listed(timestamp int64) (offset int64) {
	w.t.Helper()
	require.Eventually(w.t, func() error {
		resp, err := listOffsetsOfT(timestamp).RequestWith(brokertest.Context(w.t), w.client)
		if err != nil {
			return err
		}
		offset = resp.Topics[0].Partitions[0].Offset
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	return offset
}

func listOffsetsOfT(timestamp int64) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 11, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}},
	}}
}

// keepLocally tiers the topic, and waits until its local start has moved.
func (w *twin) keepLocally(bytes int) {
	w.t.Helper()
	before := w.listed(-4)
	brokertest.MustAlter(w.t)(w.admin.AlterTopicConfigs(brokertest.Context(w.t), []kadm.AlterConfig{
		brokertest.Alteration("remote.storage.enable", "true"), brokertest.Alteration("local.retention.bytes", fmt.Sprint(bytes)),
	}, "t"))
	require.Until(w.t, "the local start moves", func() bool { return w.listed(-4) > before })
}

// moveTo reassigns the partition, and waits until the first replica leads.
func (w *twin) moveTo(replicas ...int32) {
	w.t.Helper()
	ctx := brokertest.Context(w.t)
	moved, err := w.admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"t": {0: replicas}})
	require.NoError(w.t, cmp.Or(err, moved.Error()))
	require.Until(w.t, "the partition has moved", func() bool {
		_, _ = w.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}})
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}).RequestWith(ctx, w.client)
		require.NoError(w.t, err)
		return slices.ContainsFunc(resp.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
			return p.Leader == replicas[0] && slices.Equal(p.Replicas, replicas) && len(p.ISR) == len(replicas)
		})
	})
}

func fetchOfT(from int64, isolation int8) *kmsg.FetchRequest {
	r := fetchAllOf("t")
	r.Version, r.SessionEpoch, r.MinBytes, r.IsolationLevel = 12, -1, 1, isolation
	r.Topics[0].Partitions[0].FetchOffset = from
	return r
}

// fetchSettled repeats a fetch until it has records or a final answer. A node may not know its role or the high watermark yet.
func fetchSettled(t *testing.T, node *brokertest.Raw, r *kmsg.FetchRequest, end int64) (p *kmsg.FetchResponseTopicPartition) {
	t.Helper()
	require.Eventually(t, func() error {
		p = &node.Ask(r).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if p.ErrorCode == kerr.OffsetOutOfRange.Code || p.LastStableOffset == end && (len(p.RecordBatches) > 0 || p.DivergingEpoch.Epoch >= 0) {
			return nil
		}
		return fmt.Errorf("fetch: %+v", p)
	})
	return p
}

// fetched returns what consumers get from a node, from each offset on.
func (w *twin) fetched(b *brokertest.Broker, end int64) (answers []string) {
	w.t.Helper()
	node := b.Raw(w.t)
	for from := range end {
		for isolation, level := range []kgo.IsolationLevel{kgo.ReadUncommitted(), kgo.ReadCommitted()} {
			answer := fmt.Sprintf("fetch from %d, isolation %d:", from, isolation)
			for next := from; next < end; {
				p := fetchSettled(w.t, node, fetchOfT(next, int8(isolation)), end)
				if next == from {
					answer += fmt.Sprintf(" error %d, start %d,", p.ErrorCode, p.LogStartOffset)
				}
				if p.ErrorCode != 0 {
					break
				}
				var got kgo.FetchPartition
				got, next = kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: next, IsolationLevel: level}, p, kgo.DefaultDecompressor(), nil)
				for _, r := range got.Records {
					answer += fmt.Sprintf(" %d=%s@%d", r.Offset, strings.TrimLeft(string(r.Value), "0"), r.LeaderEpoch)
				}
			}
			answers = append(answers, answer)
		}
		small := fetchOfT(from, 0)
		small.MaxBytes = 1
		answers = append(answers, fmt.Sprintf("one batch from %d: %x", from, fetchSettled(w.t, node, small, end).RecordBatches))
	}
	return answers
}

// lookedUp returns a leader's answers about times, and about the epochs up to last.
func (w *twin) lookedUp(b *brokertest.Broker, end int64, last int32) (answers []string) {
	w.t.Helper()
	node := b.Raw(w.t)
	require.Until(w.t, "the node leads", func() bool {
		return node.Ask(listOffsetsOfT(-1)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset == end
	})
	times := []int64{-2, -3, 0}
	for i := range int64(24) {
		times = append(times, w.since.UnixMilli()+i*1000)
	}
	for _, at := range times {
		answers = append(answers, fmt.Sprintf("time %d: %+v", at, node.Ask(listOffsetsOfT(at)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions))
	}
	for epoch := range last + 1 {
		ends := node.Ask(&kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}}},
		}})
		diverged := fetchOfT(end-1, 0)
		diverged.Topics[0].Partitions[0].LastFetchedEpoch = epoch
		answers = append(answers, fmt.Sprintf("epoch %d: %+v, %+v", epoch, ends, fetchSettled(w.t, node, diverged, end).DivergingEpoch))
	}
	return answers
}

func (w *twin) expectSame(when string, got, want []string) {
	w.t.Helper()
	for i := range want {
		if got[i] != want[i] {
			w.t.Fatalf("%s:\n got %s\nwant %s", when, got[i], want[i])
		}
	}
}

// Goal: leaders, followers and a new replica answer as before the partition was tiered, wherever the local start is.
func TestTieredReadsAreThoseOfAnUntieredTwin(t *testing.T) {
	t.Parallel()
	c := brokertest.StartTieredCluster(t, brokertest.StrictLogger(t), memstore.New(), twinSettings()...)
	w := newTwin(t, c.Client(kgo.MetadataMinAge(10*time.Millisecond)), 1, 2)
	w.fill(c.Client, 4)
	w.moveTo(2, 1)
	w.fill(c.Client, 4)
	w.moveTo(1, 2)
	w.fill(c.Client, 4)
	deleteRecordsBefore(t, w.admin, "t", 3)
	end := w.listed(-1)
	epoch := c.Nodes[0].Raw(t).Ask(listOffsetsOfT(-1)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].LeaderEpoch
	fetched, lookedUp := w.fetched(c.Nodes[0], end), w.lookedUp(c.Nodes[0], end, epoch)
	if local, tiered, pending := w.listed(-4), w.listed(-5), w.listed(-6); local != 3 || tiered != -1 || pending != -1 {
		t.Errorf("untiered: earliest local %d, latest tiered %d, earliest pending %d", local, tiered, pending)
	}
	for _, bytes := range []int{4000, 0} {
		w.keepLocally(bytes)
		w.expectSame("the leader", w.fetched(c.Nodes[0], end), fetched)
		w.expectSame("the leader", w.lookedUp(c.Nodes[0], end, epoch), lookedUp)
		if bytes > 0 {
			w.moveTo(3, 2)
			w.expectSame("a new replica", w.fetched(c.Nodes[2], end), fetched)
			w.expectSame("a new replica", w.lookedUp(c.Nodes[2], end, epoch), lookedUp)
			w.moveTo(1, 2)
		}
	}
	w.expectSame("a follower", w.fetched(c.Nodes[1], end), fetched)
	require.Until(t, "all is copied", func() bool { return w.listed(-5) == end-1 && w.listed(-6) == end })
	if start := brokertest.ProduceTo(c.Nodes[0].Raw(t), "t", brokertest.GoodBatch(0, nil)).LogStartOffset; start != 3 {
		t.Errorf("a producer is told that the log starts at %d", start)
	}
	deleteRecordsBefore(t, w.admin, "t", 7)
	node := c.Nodes[0].Raw(t)
	if p := fetchSettled(t, node, fetchOfT(6, 0), end+1); p.ErrorCode != kerr.OffsetOutOfRange.Code || w.listed(0) != 7 {
		t.Errorf("after DeleteRecords: error %d, first record at %d", p.ErrorCode, w.listed(0))
	}
}

// scanned returns the offsets of the committed records, by the reader of chronik topic grep, backup and the console.
func (w *twin) scanned(b *brokertest.Broker, end int64) (offsets []int64, err error) {
	cluster, err := client.New(client.Options{Servers: []string{b.Addr}})
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	reader := scan.Reader{Cluster: cluster, RetryTimeout: time.Minute}
	err = reader.Read(brokertest.Context(w.t), []scan.Range{{Topic: "t", To: end}},
		scan.Visitor{Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			offsets = append(offsets, r.Offset)
			return nil
		}})
	return offsets, err
}

// lag returns the lag of group g in records, once the age of its first unread record is known too.
func (w *twin) lag(b *brokertest.Broker) (records int64) {
	w.t.Helper()
	r := &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}
	insight.PutRequest(&r.Groups[0], insight.OfLag)
	node := b.Raw(w.t)
	require.Until(w.t, "the lag is known", func() bool {
		lag, _ := insight.ParseResponse[insight.Lag](&node.Ask(r).(*kmsg.OffsetFetchResponse).Groups[0])
		if len(lag) == 0 || lag[0].Seconds == nil {
			return false
		}
		records = *lag[0].Records
		return true
	})
	return records
}

// Goal: all that reads on a client's behalf finds the remote records, also after an undelete and a move between log directories.
func TestOtherReadersOfATieredPartition(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir()}
	b := brokertest.StartWith(t, t.TempDir(), broker.Options{Logger: brokertest.StrictLogger(t), Store: memstore.New()}, append(twinSettings(),
		"log.dirs="+strings.Join(dirs, ","),
		"errors.deadletterqueue.auto.create.topics.enable=true", "num.partitions=1")...)
	ctx := brokertest.Context(t)
	w := newTwin(t, b.Client(kgo.MetadataMinAge(10*time.Millisecond)), 1)
	w.fill(b.Client, 6)
	end := w.listed(-1)
	want, err := w.scanned(b, end)
	require.NoError(t, err)
	var committed kadm.Offsets
	committed.AddOffset("t", 0, 1, -1)
	require.NoError(t, w.admin.CommitAllOffsets(ctx, "g", committed))
	lag := w.lag(b)
	w.keepLocally(0)
	require.Until(t, "the lag is as before", func() bool { return w.lag(b) == lag }) // a scan that runs out of time estimates

	topics, err := w.admin.ListTopics(ctx, "t")
	require.NoError(t, err)
	mustDelete(t, w.client, "t")
	expectUndelete(t, w.client, "t", model.UUID(topics["t"].ID).String(), "")
	for _, dir := range dirs {
		require.Eventually(t, func() error {
			moved, err := w.admin.AlterAllReplicaLogDirs(ctx, kadm.AlterReplicaLogDirsReq{dir: {"t": {0: {}}}})
			return cmp.Or(err, moved[1]["t"][0].Err)
		})
		awaitPaths(t, 1, dir, "t-0")
	}
	if got, err := w.scanned(b, end); err != nil || !slices.Equal(got, want) {
		t.Errorf("scanned %v, %v; want %v", got, err, want)
	}

	configureShareGroup(t, w.client, "q", "share.auto.offset.reset=by_duration:P1D", "share.isolation.level=read_committed",
		"errors.deadletterqueue.topic.name=dlq.t", "errors.deadletterqueue.copy.record.enable=true")
	consumer := b.Client(kgo.ShareGroup("q"), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50*time.Millisecond))
	var shared []int64
	for len(shared) < len(want) && ctx.Err() == nil {
		for _, r := range consumer.PollFetches(ctx).Records() {
			shared = append(shared, r.Offset)
			if r.Offset == 1 {
				r.Ack(kgo.AckReject)
			}
		}
	}
	require.NoError(t, consumer.FlushAcks(ctx))
	if !slices.Equal(shared, want) {
		t.Errorf("a share group got %v, want %v", shared, want)
	}
	require.Until(t, "there are dead letters", func() bool { return b.Image().Topics.ByName("dlq.t") != nil })
	if letters := b.Client(kgo.ConsumeTopics("dlq.t")).ReadSorted(1); letters[0] != fmt.Sprintf("%0100d", 1) {
		t.Errorf("dead letters %q", letters)
	}
}

// Goal: a store that fails, returns wrong bytes or hangs delays only those who need it, and loses nothing for them.
func TestReadsWhileTheStoreDoesNotDeliver(t *testing.T) {
	t.Parallel()
	store := memstore.New()
	b := brokertest.StartTiered(t, t.TempDir(), store, append(twinSettings(), "remote.fetch.max.wait.ms=20")...)
	w := newTwin(t, b.Client(kgo.MetadataMinAge(10*time.Millisecond)), 1)
	w.fill(b.Client, 2)
	end := w.listed(-1)
	want, err := w.scanned(b, end)
	require.NoError(t, err)
	w.keepLocally(0)
	filledTopic(w.client, "local", 1, 1, "value")
	var fault, met atomic.Int64
	delivers := make(chan struct{})
	store.SetHook(func(ctx context.Context, call memstore.Call) memstore.Fault {
		f := memstore.Fault(fault.Load())
		switch {
		case call.Op != objstore.OpGet:
		case f != memstore.Hang:
			met.Store(int64(f))
			return f
		default:
			met.Store(int64(f))
			select {
			case <-delivers:
			case <-ctx.Done():
			}
		}
		return memstore.None
	})
	node := b.Raw(t)
	for _, f := range []memstore.Fault{memstore.Fail, memstore.WrongBytes, memstore.Hang} {
		fault.Store(int64(f))
		wantCode := kerr.KafkaStorageError.Code
		if f == memstore.Hang {
			wantCode = 0
		}
		require.Until(t, "a fetch meets the fault", func() bool {
			resp := node.Ask(fetchOfT(0, 0)).(*kmsg.FetchResponse)
			p := &resp.Topics[0].Partitions[0]
			if len(p.RecordBatches) > 0 || resp.ThrottleMillis == 0 {
				t.Fatalf("fault %d: %+v", f, resp)
			}
			return p.ErrorCode == wantCode && met.Load() == int64(f)
		})
		both := fetchOfT(0, 0)
		both.MaxWaitMillis, both.Topics = 1<<30, append(both.Topics, fetchAllOf("local").Topics...)
		resp := node.Ask(both).(*kmsg.FetchResponse)
		if len(fieldsOf[int16](resp, "ErrorCode")) > 0 || len(resp.Topics[1].Partitions[0].RecordBatches) == 0 {
			t.Fatalf("fault %d, with a local partition: %+v", f, resp)
		}
	}
	byTime := listOffsetsOfT(0)
	byTime.TimeoutMillis = 1
	require.Until(t, "a search by time runs out of time", func() bool {
		return slices.Contains(fieldsOf[int16](node.Ask(byTime), "ErrorCode"), kerr.RequestTimedOut.Code)
	})
	// A fetch that wants more than there is, and would wait for ever, ends with the download.
	waiting := fetchOfT(0, 0)
	waiting.MinBytes, waiting.MaxWaitMillis = 1<<20, 1<<30
	node.Send(brokertest.Frame(waiting, 7))
	close(delivers)
	if resp, err := node.Answer(waiting); err != nil || len(resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches) == 0 {
		t.Errorf("after the store is back: %+v, %v", resp, err)
	}
	if got, err := w.scanned(b, end); err != nil || !slices.Equal(got, want) {
		t.Errorf("scanned %v, %v; want %v", got, err, want)
	}
}
