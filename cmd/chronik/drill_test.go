package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
)

// The commands with which the manual restores its cluster are run by drill.txtar, under exactly-once load.
func TestTheDrillIsRun(t *testing.T) {
	script := readAll(t, "testdata/script/drill.txtar")
	found := 0
	for line := range strings.Lines(readAll(t, "../../docs/operate/restore.md")) {
		if !strings.HasPrefix(line, "chronik cluster ") {
			continue
		}
		found++
		if !strings.Contains(script, line) {
			t.Errorf("add this line to drill.txtar: %s", line)
		}
	}
	if found == 0 {
		t.Error("the manual has no drill")
	}
}

// scriptApplication is "application run URL|stop|finish". The application copies the topic orders to invoices, exactly
// once. "run" returns once a restore point has been taken under its load, which goes on until "stop". "finish" starts the
// application again, and compares the topics once it has caught up.
func scriptApplication(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	o := client.Options{Servers: strings.Split(ts.Getenv("CHRONIK_BROKERS"), ","), Timeout: waitMax}
	switch args[0] {
	case "run":
		c.application = startApplication(ts, o, true)
		c.application.awaitPoint(ts, o, args[1])
	case "stop":
		c.application.stop()
	default:
		finishApplication(ts, o, c.application.safe)
	}
}

type application struct {
	stop    func()
	copied  atomic.Int64 // records in committed transactions
	failure atomic.Pointer[error]
	// safe is how many records had been copied before a restore point.
	safe int64
}

func startApplication(ts *testscript.TestScript, o client.Options, withOrders bool) *application {
	session, err := kgo.NewGroupTransactSession(append(o.Kafka(), kgo.TransactionalID("billing"), kgo.TransactionTimeout(10*waitMax),
		kgo.ConsumerGroup("billing"), kgo.InstanceID("billing"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(20*time.Millisecond),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
	ts.Check(err)
	shop, err := kgo.NewClient(append(o.Kafka(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
	ts.Check(err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	a := &application{stop: sync.OnceFunc(func() {
		cancel()
		shop.Close()
		session.Close()
		running.Wait()
	})}
	ts.Defer(a.stop)
	running.Go(func() { a.failure.Store(new(a.copy(ctx, session))) })
	running.Go(func() {
		for n := 0; withOrders && ctx.Err() == nil; n++ {
			shop.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: int32(n % 3), Value: []byte(strconv.Itoa(n))})
		}
	})
	return a
}

// copy aborts every fourth transaction, whose records it then reads again.
func (a *application) copy(ctx context.Context, session *kgo.GroupTransactSession) error {
	for n := 1; ctx.Err() == nil; n++ {
		var invoices []*kgo.Record
		session.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			invoices = append(invoices, &kgo.Record{Topic: "invoices", Partition: r.Partition, Value: r.Value})
		})
		if err := session.Begin(); err != nil {
			return err
		}
		written := session.ProduceSync(ctx, invoices...).FirstErr() == nil
		committed, err := session.End(ctx, kgo.TransactionEndTry(written && n%4 != 0))
		if err != nil {
			return err
		}
		if committed {
			a.copied.Add(int64(len(invoices)))
		}
	}
	return ctx.Err()
}

func (a *application) check(ts *testscript.TestScript) {
	if err := a.failure.Load(); err != nil {
		ts.Fatalf("the application has stopped: %v", *err)
	}
}

func (a *application) awaitPoint(ts *testscript.TestScript, o client.Options, url string) {
	await(ts, func() error {
		a.check(ts)
		a.safe = a.copied.Load()
		if a.safe < 200 {
			return fmt.Errorf("%d records are copied", a.safe)
		}
		return nil
	})
	since := time.Now()
	c, err := client.New(o)
	ts.Check(err)
	defer c.Close()
	await(ts, func() error {
		points, err := client.BucketJobs{Node: c.Seed()}.RestorePoints(context.Background(), bucketjob.List{From: url})
		if err == nil && !slices.ContainsFunc(points, func(p bucketjob.Point) bool { return p.Time.After(since) }) {
			err = errors.New("there is no new restore point")
		}
		return err
	})
	a.check(ts)
}

func finishApplication(ts *testscript.TestScript, o client.Options, safe int64) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*waitMax)
	defer cancel()
	c, err := kgo.NewClient(append(o.Kafka(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	ts.Check(err)
	defer c.Close()
	const last = "last"
	for p := range int32(3) {
		ts.Check(c.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: p, Value: []byte(last)}).FirstErr())
	}
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, "orders")
	ts.Check(errors.Join(err, ends.Error()))
	a := startApplication(ts, o, false)
	defer a.stop()

	reader, err := kgo.NewClient(append(o.Kafka(), kgo.ConsumeTopics("orders", "invoices"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(20*time.Millisecond))...)
	ts.Check(err)
	defer reader.Close()
	values := map[string]*[3][]string{"orders": {}, "invoices": {}}
	for open := 6; open > 0; {
		fetches := reader.PollFetches(ctx)
		a.check(ts)
		ts.Check(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			values[r.Topic][r.Partition] = append(values[r.Topic][r.Partition], string(r.Value))
			if string(r.Value) == last {
				open--
			}
		})
	}
	var total int64
	for p, orders := range values["orders"] {
		if invoices := values["invoices"][p]; !slices.Equal(orders, invoices) || int64(len(orders)) != ends["orders"][int32(p)].Offset {
			ts.Fatalf("partition %d has the orders\n%v\nand the invoices\n%v", p, orders, invoices)
		}
		for i, value := range orders[:len(orders)-1] {
			if value != strconv.Itoa(3*i+p) {
				ts.Fatalf("partition %d has the orders\n%v", p, orders)
			}
		}
		total += int64(len(orders) - 1)
	}
	ts.Logf("%d orders are back, of which %d were copied after the restore", total, a.copied.Load())
	if total < safe {
		ts.Fatalf("%d orders are back, and %d had been copied before the restore point", total, safe)
	}
}
