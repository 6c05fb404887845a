package nodetest_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	chronik "github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

const (
	transactionPartitions = 4
	// loadPause is between two steps of each client. It is shorter than the slow cuts, so that steps happen during them.
	loadPause = 25 * time.Millisecond
)

// Three nodes run transactions, offset commits and a compacted topic, while each node is restarted in turn, records leave the
// disks at once, the sweep keeps only the newest point, and some calls to the store go wrong. Each point is checked against
// the store as it was when the point was written.
func TestEveryPointIsAConsistentCut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		var mu sync.Mutex
		var written []*memstore.Store
		var calls atomic.Int64
		store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if n := calls.Add(1); n%41 == 0 {
				return []memstore.Fault{memstore.Fail, memstore.LoseAnswer, memstore.WrongBytes, memstore.Stale}[n/41%4]
			}
			if folder, _, _ := strings.Cut(call.Key, "/"); call.Op == objstore.OpPut && call.Key == point.NewestKey(folder) {
				mu.Lock()
				defer mu.Unlock()
				written = append(written, store.Clone())
			}
			return memstore.None
		})
		logger, _ := newLog(t)
		// Some cuts are slow, and a few take longer than a hold lasts. Otherwise hardly any transaction would get far enough between
		// two steps to do harm.
		var cuts atomic.Int64
		logger = logtest.OnMessage(logger, "coordinators are held", func() {
			time.Sleep(time.Millisecond * time.Duration([]int{0, 30, 0, 60, 0, 30, 0, 350}[cuts.Add(1)%8]))
		})
		cluster := virtual.StartCluster(t, logger, store, settings("remote.storage.object.bytes=4096", "remote.restore.retention.ms=0",
			"remote.sweep.interval.ms=100", "log.retention.check.interval.ms=100", "log.cleaner.backoff.ms=100")...)
		client := cluster.Client(testclient.Prompt()...)
		client.EnsureTopic("transactions", transactionPartitions, 3, "segment.ms=100", "local.retention.bytes=1")
		client.EnsureTopic("consumed", 1, 3)
		client.EnsureTopic("compacted", 1, 3, "segment.ms=50", "cleanup.policy=compact",
			"delete.retention.ms=0", "min.cleanable.dirty.ratio=0")

		ctx, stop := context.WithCancel(t.Context())
		var load sync.WaitGroup
		defer func() { stop(); load.Wait() }()
		var committed atomic.Int64
		reach := cluster.Nodes[0].Options()
		for id := range 3 {
			load.Go(func() { transact(ctx, reach, fmt.Sprint("producer-", id), &committed) })
		}
		load.Go(func() { consume(ctx, client) })
		load.Go(func() { overwrite(ctx, client) })
		goOn := func() {
			points, transactions := -1, committed.Load()
			require.Eventually(t, func() error {
				mu.Lock()
				defer mu.Unlock()
				if points < 0 {
					points = len(written)
				}
				if len(written) < points+5 || committed.Load() < transactions+5 {
					return fmt.Errorf("only %d more points and %d more transactions", len(written)-points, committed.Load()-transactions)
				}
				return nil
			})
		}
		restarts := 3
		if require.Long() {
			restarts = 15
		}
		for n := range restarts {
			goOn()
			cluster.Stop(n%3 + 1)
			goOn()
			cluster.Start(n%3 + 1)
		}
		stop()
		load.Wait()
		cluster.Stop(1, 2, 3)
		for _, then := range written {
			p := newest(t, then)
			records := contents(t, then, p)
			checkTransactions(t, p, records)
			checkOffsets(t, p, records)
			checkCompacted(t, p, records)
		}
		t.Logf("%d points, %d transactions", len(written), committed.Load())
	})
}

// transact runs transactions that write their name to all partitions. After an error it goes on as a new producer.
func transact(ctx context.Context, reach chronik.Options, id string, committed *atomic.Int64) {
	for n := 0; ctx.Err() == nil; {
		client, err := kgo.NewClient(testclient.Prompt(kgo.TransactionalID(id), kgo.Dialer(reach.Dial),
			kgo.SeedBrokers(inprocess.ClientAddress(1), inprocess.ClientAddress(2)))...)
		if err != nil {
			panic(err)
		}
		stop := context.AfterFunc(ctx, client.Close)
		for ; err == nil; n++ {
			time.Sleep(loadPause)
			var records []*kgo.Record
			for p := range int32(transactionPartitions) {
				records = append(records, &kgo.Record{Topic: "transactions", Partition: p, Value: fmt.Append(nil, id, "/", n)})
			}
			if err = client.BeginTransaction(); err == nil {
				err = client.ProduceSync(ctx, records...).FirstErr()
			}
			if commit := n%5 != 0; err == nil {
				if err = client.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err == nil && commit {
					committed.Add(1)
				}
			}
		}
		stop()
		client.Close()
	}
}

// consume commits the offset after each record as soon as that is acknowledged.
func consume(ctx context.Context, client *testclient.Client) {
	for ctx.Err() == nil {
		time.Sleep(loadPause)
		if r, err := client.ProduceSync(ctx, &kgo.Record{Topic: "consumed", Value: []byte("v")}).First(); err == nil {
			var offsets kadm.Offsets
			offsets.AddOffset("consumed", 0, r.Offset+1, -1)
			_, _ = client.Admin.CommitOffsets(ctx, "group", offsets) // a later one follows
		}
	}
}

// compactedRecord returns the record at an offset of the compacted topic: a new key, a tombstone for an older one, or a new
// value for the one key that stays.
func compactedRecord(offset int) (key string, value []byte) {
	switch offset % 3 {
	case 0:
		return strconv.Itoa(offset / 3), []byte("v")
	case 1:
		return strconv.Itoa(offset/3 - 20), nil
	}
	return "latest", fmt.Append(nil, offset)
}

func overwrite(ctx context.Context, client *testclient.Client) {
	for offset := 0; ctx.Err() == nil; offset++ {
		time.Sleep(loadPause / 5)
		key, value := compactedRecord(offset)
		if client.ProduceSync(ctx, &kgo.Record{Topic: "compacted", Key: []byte(key), Value: value}).FirstErr() != nil {
			return // the next offset is unknown
		}
	}
}

// checkTransactions ends the open transactions as the coordinators in the point would, and checks that each transaction is
// then committed in all partitions or in none.
func checkTransactions(t *testing.T, p *point.Point, records map[model.TopicPartition][]entry) {
	t.Helper()
	states := make(map[model.ProducerID]kmsg.TxnMetadataValue)
	for n := range model.Partition(3) {
		for _, r := range records[model.TopicPartition{Topic: "__transaction_state", Partition: n}] {
			var state kmsg.TxnMetadataValue
			require.NoError(t, state.ReadFrom(r.value))
			states[model.ProducerID(state.ProducerID)] = state
		}
	}
	commits := make(map[string]int)
	for n := range model.Partition(transactionPartitions) {
		part, log := partitionOf(p, "transactions", n), records[model.TopicPartition{Topic: "transactions", Partition: n}]
		if part != nil && (part.Coverage != point.Covered || len(log) != int(part.Cut)) {
			t.Fatalf("%s has %d records of partition %d: %+v", p.Key, len(log), n, part)
		}
		open := make(map[model.ProducerID]string)
		for offset, r := range log {
			switch name, isOpen := open[r.producer]; {
			case r.offset != model.Offset(offset), r.producer >= p.Image.NextProducerID:
				t.Fatalf("%s has %+v in place %d of partition %d", p.Key, r, offset, n)
			case !r.control:
				open[r.producer] = string(r.value)
			case isOpen:
				commits[name] += int(binary.BigEndian.Uint16(r.key[2:]))
				delete(open, r.producer)
			}
		}
		for producer, name := range open {
			state := states[producer]
			if !slices.ContainsFunc(state.Topics, func(t kmsg.TxnMetadataValueTopic) bool { return slices.Contains(t.Partitions, int32(n)) }) {
				t.Fatalf("in %s, %s would hang in partition %d: %+v", p.Key, name, n, state)
			}
			if state.State == kmsg.TransactionStatePrepareCommit {
				commits[name]++
			}
		}
	}
	for name, count := range commits {
		if count != 0 && count != transactionPartitions {
			t.Fatalf("in %s, %s is committed in %d partitions", p.Key, name, count)
		}
	}
}

func checkOffsets(t *testing.T, p *point.Point, records map[model.TopicPartition][]entry) {
	t.Helper()
	for n := range model.Partition(3) {
		for _, r := range records[model.TopicPartition{Topic: "__consumer_offsets", Partition: n}] {
			var commit kmsg.OffsetCommitValue
			if binary.BigEndian.Uint16(r.key) > 1 {
				continue // not an offset
			}
			require.NoError(t, commit.ReadFrom(r.value))
			if has := len(records[model.TopicPartition{Topic: "consumed"}]); commit.Offset > int64(has) {
				t.Fatalf("%s has the offset %d, and %d records", p.Key, commit.Offset, has)
			}
		}
	}
}

func checkCompacted(t *testing.T, p *point.Point, records map[model.TopicPartition][]entry) {
	t.Helper()
	part := partitionOf(p, "compacted", 0)
	if part == nil || part.Coverage == point.FirstCopy {
		return
	}
	got, want := make(map[string]string), make(map[string]string)
	put := func(table map[string]string, key string, value []byte) {
		table[key] = string(value)
		if value == nil {
			delete(table, key)
		}
	}
	for _, r := range records[model.TopicPartition{Topic: "compacted"}] {
		put(got, string(r.key), r.value)
	}
	for offset := range int(part.Cut) {
		key, value := compactedRecord(offset)
		put(want, key, value)
	}
	if !maps.Equal(got, want) {
		t.Fatalf("%s has, up to %d:\n%v\nwant\n%v", p.Key, part.Cut, got, want)
	}
}
