package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// copyBackPair is a promoted cluster, and a second chronik that stands in for Kafka.
type copyBackPair struct {
	*testing.T
	ctx         context.Context
	ours, kafka *brokertest.Broker
	written     int
}

func startCopyBack(t *testing.T) *copyBackPair {
	t.Parallel()
	p := &copyBackPair{T: t, ctx: brokertest.Context(t), ours: brokertest.Start(t, t.TempDir()), kafka: brokertest.Start(t, t.TempDir())}
	p.ours.Client().CreateTopic("t", 2, 1, "retention.ms=-1")
	return p
}

func (p *copyBackPair) write(c *testclient.Client, n int) {
	p.Helper()
	var records []*kgo.Record
	for i := range n {
		p.written++
		r := &kgo.Record{Topic: "t", Partition: int32(i % 2), Timestamp: time.UnixMilli(1.7e12 + int64(p.written*7%13))}
		if p.written%5 != 0 {
			r.Key, r.Value = fmt.Append(nil, p.written), []byte{}
		}
		r.Headers = []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, p.written)}, {Key: "null"}}
		records = append(records, r)
	}
	c.Send(records...)
}

func copyBackWriter(b *brokertest.Broker, opts ...kgo.Opt) *testclient.Client {
	return b.Client(append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
}

// writeMixed writes plain records between interleaved transactions, of which some abort.
func (p *copyBackPair) writeMixed() {
	plain, a, b := copyBackWriter(p.ours), copyBackWriter(p.ours, kgo.TransactionalID("a")), copyBackWriter(p.ours, kgo.TransactionalID("b"))
	for round := range 2 {
		require.NoError(p, errors.Join(a.BeginTransaction(), b.BeginTransaction()))
		p.write(a, 3)
		p.write(plain, 4)
		p.write(b, 40)
		p.write(a, 2)
		require.NoError(p, a.EndTransaction(p.ctx, kgo.TryCommit))
		require.NoError(p, b.EndTransaction(p.ctx, round == 1))
	}
	for admin := plain.Admin; ; { // markers are written after the answer
		stable, err := holdings.ListOffsets(p.ctx, admin.ListCommittedOffsets, "t")
		require.NoError(p, err)
		if stable["t"][0].Offset+stable["t"][1].Offset == int64(p.written)+8 {
			return
		}
	}
}

type visible struct {
	offset int64
	text   string
}

// read returns the committed records and the end of each partition.
func (p *copyBackPair) read(b *brokertest.Broker) (records [2][]visible, ends [2]int64) {
	c, err := client.New(client.Options{Servers: []string{b.Addr}})
	require.NoError(p, err)
	defer c.Close()
	listed, err := holdings.ListOffsets(p.ctx, c.ListEndOffsets, "t")
	require.NoError(p, err)
	ends = [2]int64{listed["t"][0].Offset, listed["t"][1].Offset}
	reader := scan.Reader{Cluster: c, RetryTimeout: time.Minute}
	require.NoError(p, reader.Read(p.ctx, []scan.Range{{Topic: "t", To: ends[0]}, {Topic: "t", Partition: 1, To: ends[1]}},
		scan.Visitor{Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			text := fmt.Sprintf("%d %#v %#v %#v", r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
			records[r.Partition] = append(records[r.Partition], visible{r.Offset, text})
			return nil
		}}))
	return records, ends
}

// step stands in for a mirror in which every group has committed.
func (p *copyBackPair) step(ctx context.Context, step mirrorjob.CopyBackStep, _ []mirrorjob.WayBack) (*mirrorjob.CopyBackResult, error) {
	if step != mirrorjob.CopyBackGroups {
		return new(mirrorjob.CopyBackResult), nil
	}
	listed, err := p.ours.Client().Admin.ListGroups(ctx)
	r := new(mirrorjob.CopyBackResult)
	for id := range listed {
		r.Commits = append(r.Commits, mirrorjob.LocalCommits{Group: id, Topic: "t", Partitions: []model.Partition{0, 1}})
	}
	return r, err
}

// copy runs all steps. dial may be nil.
func (p *copyBackPair) copy(ctx context.Context, translate bool, dial func(context.Context, string, string) (net.Conn, error)) (*copyback.Plan, error) {
	from := client.Options{Servers: []string{p.ours.Addr}, Timeout: time.Minute}
	ours, err := client.New(from)
	require.NoError(p, err)
	defer ours.Close()
	c, err := copyback.Open(ctx, copyback.Options{
		Chronik: ours, From: from, Journal: copyback.JournalPrefix + "test", Translate: translate,
		To: client.Options{Servers: []string{p.kafka.Addr}, Timeout: time.Minute, Dial: dial}, Progress: func(string, int64, int64) {},
		Accept: loss.Consent{loss.AcceptAll}, Groups: func(string) bool { return true }, Step: p.step,
		Unfence: func(context.Context, []string) error { return nil },
	})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	plan, err := c.Plan(ctx, []copyback.Topic{{Name: "t", ID: "id", Common: []int64{0, 0}}})
	if err == nil {
		err = c.CatchUp(ctx)
	}
	if err == nil {
		_, err = c.Finish(ctx)
	}
	if err == nil {
		_, err = c.CommitGroups(ctx)
	}
	return plan, err
}

func (p *copyBackPair) commit(b *brokertest.Broker, group string, offset int64) {
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "t", At: offset, LeaderEpoch: 0, Metadata: "note"})
	require.NoError(p, b.Client().Admin.CommitAllOffsets(p.ctx, group, offsets))
}

func (p *copyBackPair) committed(admin *kadm.Client, group string) kadm.Offset {
	offsets, err := admin.FetchOffsets(p.ctx, group)
	require.NoError(p, err)
	o := offsets["t"][0]
	return kadm.Offset{Topic: o.Topic, At: o.At, LeaderEpoch: o.LeaderEpoch, Metadata: o.Metadata}
}

func (p *copyBackPair) requireEqualLogs() {
	p.Helper()
	want, wantEnds := p.read(p.ours)
	got, ends := p.read(p.kafka)
	expectEqual(p, fmt.Sprint(got, ends), fmt.Sprint(want, wantEnds))
}

func TestTransactionsKeepTheirOffsets(t *testing.T) {
	p := startCopyBack(t)
	p.writeMixed()
	p.commit(p.ours, "g", 10)
	plan, err := p.copy(p.ctx, false, nil)
	require.NoError(t, err)
	expectEqual(t, fmt.Sprintf("%d %d %q", plan.Topics[0].Records, plan.Topics[0].NewPartitions, plan.Topics[0].Translated), `58 2 ""`)
	p.requireEqualLogs()
	admin := p.kafka.Client().Admin
	expectEqual(t, p.committed(admin, "g"), kadm.Offset{Topic: "t", At: 10, LeaderEpoch: -1, Metadata: "note"})

	p.commit(p.kafka, "g", 12)
	_, err = p.copy(p.ctx, false, nil)
	require.NoError(t, err)
	p.requireEqualLogs()
	expectEqual(t, p.committed(admin, "g").At, 12)
}

func TestGroupsAreTranslatedExactly(t *testing.T) {
	p := startCopyBack(t)
	p.kafka.Client().CreateTopic("t", 1, 1, "retention.ms=-1")
	p.writeMixed()
	want, ends := p.read(p.ours)
	positions := []int64{1, 4, 10, 25, 27, 40, ends[0]}
	for _, at := range positions {
		p.commit(p.ours, fmt.Sprint(at), at)
	}
	p.write(copyBackWriter(p.kafka), 1)
	plan, err := p.copy(p.ctx, true, nil)
	require.NoError(t, err)
	if topic := plan.Topics[0]; topic.Strays != 1 || topic.NewPartitions != 1 || !strings.Contains(topic.Translated, "others have written") {
		t.Errorf("plan: %+v", topic)
	}
	got, _ := p.read(p.kafka)
	from := func(records []visible, offset int64) (rest []string) {
		for _, r := range records {
			if r.offset >= offset {
				rest = append(rest, r.text)
			}
		}
		return rest
	}
	expectEqual(t, fmt.Sprint(from(got[0], 1), from(got[1], 0)), fmt.Sprint(from(want[0], 0), from(want[1], 0)))
	admin := p.kafka.Client().Admin
	for _, at := range positions {
		expectEqual(t, fmt.Sprint(from(got[0], p.committed(admin, fmt.Sprint(at)).At)), fmt.Sprint(from(want[0], at)))
	}
}

// breaking is a connection that calls broken at some of the requests that write to Kafka.
type breaking struct {
	net.Conn
	writes *atomic.Int64
	at     func(write int64) (before, after bool)
	broken func()
}

func (c breaking) Write(b []byte) (int, error) {
	const produce, addPartitions, endTxn = 0, 24, 26
	if key := b[5]; key != produce && key != addPartitions && key != endTxn {
		return c.Conn.Write(b)
	}
	before, after := c.at(c.writes.Add(1))
	if !before && !after {
		return c.Conn.Write(b)
	}
	if after {
		c.Conn.Write(b)
	}
	c.broken()
	c.Close()
	return 0, net.ErrClosed
}

func breakingDial(at func(int64) (before, after bool), broken func()) func(context.Context, string, string) (net.Conn, error) {
	writes := new(atomic.Int64)
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return breaking{conn, writes, at, broken}, nil
	}
}

func TestInterruptedRunsWriteNothingTwice(t *testing.T) {
	p := startCopyBack(t)
	p.writeMixed()
	for run := int64(0); ; run++ {
		ctx, cancel := context.WithCancel(p.ctx)
		_, err := p.copy(ctx, false, breakingDial(func(n int64) (bool, bool) {
			return n == 1+run*run/4 && run%2 == 0, n == 1+run*run/4 && run%2 == 1
		}, cancel))
		interrupted := ctx.Err() != nil
		cancel()
		require.NoError(t, p.ctx.Err())
		if !interrupted {
			require.NoError(t, err)
			break
		}
	}
	p.requireEqualLogs()
}

func TestLostAnswersWriteNothingTwice(t *testing.T) {
	p := startCopyBack(t)
	plain := copyBackWriter(p.ours)
	for range 3 {
		p.write(plain, 10)
		_, err := p.copy(p.ctx, false, breakingDial(func(n int64) (bool, bool) { return n == 1, n == 2 }, func() {}))
		require.NoError(t, err)
	}
	p.requireEqualLogs()
}

func expectEqual[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got  %v\nwant %v", got, want)
	}
}
