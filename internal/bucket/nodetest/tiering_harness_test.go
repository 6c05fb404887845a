package nodetest_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

const (
	tieredTopic  = "t"
	tieredLogDir = virtual.Dir + "/t-0"
	// valueBytes is the size of a record. A segment has at least a mebibyte, and so ten records; an object has two.
	valueBytes = 100_000
)

// nodeSettings make objects small and retention prompt. There are no restore points, and nothing is swept.
func nodeSettings(more ...string) []string {
	return append([]string{
		"remote.storage.object.bytes=220000", "log.retention.check.interval.ms=50", "log.cleaner.backoff.ms=20",
		"remote.storage.lag.max.ms=-1", "transaction.state.log.num.partitions=1",
	}, more...)
}

// tiered is brokers with a store, and the topic t.
type tiered struct {
	t        *testing.T
	store    *memstore.Store
	log      logtest.Buffer
	node     *virtual.Node // whose metadata the test looks at
	client   *testclient.Client
	admin    *kadm.Client
	produced int
}

func newTiered(t *testing.T) *tiered {
	return &tiered{t: t, store: memstore.New()}
}

func (f *tiered) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(io.MultiWriter(&f.log, f.t.Output()), nil))
}

// start starts one broker.
func (f *tiered) start(disk vfs.FS, settings ...string) {
	f.t.Helper()
	f.node = virtual.Start(f.t, broker.Options{Logger: f.logger(), Store: f.store, FS: disk}, nodeSettings(settings...)...)
	f.connect(f.node.Client)
}

func (f *tiered) connect(client func(...kgo.Opt) *testclient.Client) {
	f.client = client(kgo.DefaultProduceTopic(tieredTopic), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	f.admin = f.client.Admin
}

// startOne starts one broker, and creates a tiered topic with further settings.
func startOne(t *testing.T, topicSettings ...string) *tiered {
	t.Helper()
	f := newTiered(t)
	f.start(vfs.NewMem())
	f.create(1, 1, topicSettings...)
	return f
}

func (f *tiered) ctx() context.Context { return brokertest.Context(f.t) }

func (f *tiered) create(partitions int32, replicas int16, settings ...string) {
	f.t.Helper()
	f.client.CreateTopic(tieredTopic, partitions, replicas, append([]string{"remote.storage.enable=true", "segment.bytes=1048576"}, settings...)...)
	f.await("the topic", func() bool { return f.topic() != nil })
}

func changes(settings []string) (all []kadm.AlterConfig) {
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		all = append(all, kadm.AlterConfig{Name: name, Value: &value})
	}
	return all
}

func (f *tiered) alter(settings ...string) {
	f.t.Helper()
	f.mustAlter(f.admin.AlterTopicConfigs(f.ctx(), changes(settings), tieredTopic))
}

func (f *tiered) alterBrokers(settings ...string) {
	f.t.Helper()
	f.mustAlter(f.admin.AlterBrokerConfigs(f.ctx(), changes(settings)))
}

func (f *tiered) mustAlter(answers kadm.AlterConfigsResponses, err error) {
	f.t.Helper()
	require.NoError(f.t, err)
	if a := answers[0]; a.Err != nil {
		f.t.Fatal(a.Err, a.ErrMessage)
	}
}

func valueAt(offset int) []byte { return fmt.Appendf(nil, "%0*d", valueBytes, offset) }

// produce writes n batches, whose values tell their offsets.
func (f *tiered) produce(n int) {
	f.t.Helper()
	for range n {
		f.send(&kgo.Record{Value: valueAt(f.produced)})
	}
}

func (f *tiered) send(r *kgo.Record) {
	f.t.Helper()
	f.client.Send(r)
	f.produced++
}

func (f *tiered) deleteRecords(before int64) {
	f.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(tieredTopic, 0, before, -1)
	answers, err := f.admin.DeleteRecords(f.ctx(), offsets)
	require.NoError(f.t, err)
	require.NoError(f.t, answers.Error())
}

func (f *tiered) topic() *meta.Topic       { return f.node.Image().Topics.ByName(tieredTopic) }
func (f *tiered) remote() *model.RemoteLog { return f.topic().RemoteOf(0) }
func (f *tiered) logStart() model.Offset   { return f.topic().StartOf(0) }

func (f *tiered) await(what string, done func() bool) {
	f.t.Helper()
	require.Eventually(f.t, func() error {
		if done() {
			return nil
		}
		if t := f.topic(); t != nil {
			return fmt.Errorf("still waiting for %s: start %d, remote log %+v", what, t.StartOf(0), t.RemoteOf(0))
		}
		return fmt.Errorf("still waiting for %s", what)
	})
}

// awaitEvicted waits until all that was produced is only in the store.
func (f *tiered) awaitEvicted() {
	f.t.Helper()
	f.await("the eviction of all records", func() bool { return int(f.remote().LocalStart) == f.produced })
}

// awaitLocalRetention waits until the present local retention has been applied, by having another topic evicted.
func (f *tiered) awaitLocalRetention() {
	f.t.Helper()
	const other = "other"
	f.client.CreateTopic(other, 1, 1, "remote.storage.enable=true", "local.retention.ms=1")
	f.client.Send(&kgo.Record{Topic: other})
	f.await("the eviction of another topic", func() bool { return f.node.Image().Topics.ByName(other).HasRemoteOnly(0) })
}

// segments returns the base offsets of the segments on a node's disk.
func (f *tiered) segments(node *virtual.Node) (bases []int) {
	for _, name := range virtual.Glob(node.Disk, tieredLogDir+"/*.log") {
		var base int
		fmt.Sscanf(filepath.Base(name), "%d.log", &base)
		bases = append(bases, base)
	}
	return bases
}

// checkRecords consumes the topic from its start, which has to be at an offset.
func (f *tiered) checkRecords(start int) {
	f.t.Helper()
	consumer, next := f.node.Client(kgo.ConsumeTopics(tieredTopic)), start
	defer consumer.Close()
	consumer.ReadUntil(func() bool { return next >= f.produced }, func(r *kgo.Record) {
		if int(r.Offset) != next || !slices.Equal(r.Value, valueAt(next)) {
			f.t.Fatalf("got offset %d, or other bytes, in place of %d", r.Offset, next)
		}
		next++
	})
}

// remoteOffsets returns the offsets of the records that a remote log has.
func (f *tiered) remoteOffsets(remote *model.RemoteLog) (offsets []int) {
	f.t.Helper()
	for batches, err := range f.bucket().Batches(f.t.Context(), remote, remote.Start) {
		require.NoError(f.t, err)
		for len(batches) > 0 {
			var b record.Batch
			b, batches, err = record.Split(batches)
			require.NoError(f.t, err)
			if b.Count() > 0 {
				offsets = append(offsets, int(b.BaseOffset()))
			}
		}
	}
	return offsets
}

// checkRemote checks that the remote log has each record from an offset on, once.
func (f *tiered) checkRemote(start int) {
	f.t.Helper()
	var want []int
	for offset := start; offset < f.produced; offset++ {
		want = append(want, offset)
	}
	if got := f.remoteOffsets(f.remote()); !slices.Equal(got, want) {
		f.t.Fatalf("the store has the offsets %v, want %v", got, want)
	}
}

// bucket reads the store without its faults.
func (f *tiered) bucket() *tier.Bucket { return tier.New(tier.Options{Store: f.store.View(nil)}) }

// breakStore gives every call a fault.
func (f *tiered) breakStore(fault memstore.Fault) {
	f.store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return fault })
}

func isLogWrite(call memstore.Call) bool {
	_, ok := tier.ParseKey(call.Key)
	return ok && call.Op == objstore.OpPut
}
