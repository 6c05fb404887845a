package chroniktest_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/chronik/chronik/chroniktest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// orders writes numbered records to one partition, and reads them back.
type orders struct {
	t       *testing.T
	cluster *chroniktest.Cluster
	written int
}

func startOrders(t *testing.T, options ...chroniktest.Option) *orders {
	cluster := chroniktest.Start(t, options...)
	cluster.CreateTopic("orders", 1)
	return &orders{t: t, cluster: cluster}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (o *orders) client(seeds []string, options ...kgo.Opt) (*kgo.Client, context.Context) {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.RetryBackoffFn(func(failures int) time.Duration { return 5 * time.Millisecond << min(failures, 9) }))...)
	must(o.t, err)
	ctx, cancel := context.WithTimeout(o.t.Context(), time.Minute)
	o.t.Cleanup(cancel)
	return client, ctx
}

func (o *orders) write(seeds ...string) {
	o.t.Helper()
	client, ctx := o.client(seeds)
	defer client.Close()
	must(o.t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(strconv.Itoa(o.written))}).FirstErr())
	o.written++
}

func (o *orders) wantAll() {
	o.t.Helper()
	client, ctx := o.client(o.cluster.Addrs(), kgo.ConsumeTopics("orders"))
	defer client.Close()
	for read := 0; read < o.written; {
		fetches := client.PollFetches(ctx)
		must(o.t, ctx.Err())
		for _, r := range fetches.Records() {
			if string(r.Value) != strconv.Itoa(read) {
				o.t.Fatalf("record %d is %q", read, r.Value)
			}
			read++
		}
	}
}

func TestRecordsSurviveKills(t *testing.T) {
	for name, options := range map[string][]chroniktest.Option{
		"one in memory": nil, "one on disk": {chroniktest.OnDisk()},
		"three in memory": {chroniktest.Nodes(3)}, "three on disk": {chroniktest.Nodes(3), chroniktest.OnDisk()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := startOrders(t, options...)
			addresses := o.cluster.Addrs()
			all := []int{1, 2, 3}[:len(addresses)]
			for range 2 {
				o.write(addresses...)
				o.cluster.Restart(o.cluster.Leader("orders", 0))
				o.write(addresses...)
				o.cluster.Kill(all...)
				o.cluster.Restart(all...)
			}
			o.wantAll()
		})
	}
}

func TestAKilledLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	o := startOrders(t, chroniktest.Nodes(3))
	o.write(o.cluster.Addrs()...)
	old := o.cluster.Leader("orders", 0)
	o.cluster.Kill(old)
	if o.cluster.Leader("orders", 0) == old {
		t.Fatal("the killed node leads")
	}
	if _, err := new(net.Dialer).DialContext(t.Context(), "tcp", o.cluster.Addrs()[old-1]); err == nil {
		t.Fatal("the killed node accepts connections")
	}
	o.write(o.cluster.Addrs()...)
	o.wantAll()
}

func TestALeaderThatIsCutOffAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	o := startOrders(t, chroniktest.Nodes(3))
	addresses := o.cluster.Addrs()
	o.write(addresses...)
	old := o.cluster.Leader("orders", 0)
	o.cluster.Partition(old)

	stale, ctx := o.client(addresses[old-1:old], kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.ProduceRequestTimeout(100*time.Millisecond))
	defer stale.Close()
	if stale.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("lost")}).FirstErr() == nil && o.cluster.Leader("orders", 0) == old {
		t.Fatal("a leader without followers has acknowledged a record")
	}
	require.Until(t, "a new leader", func() bool { return o.cluster.Leader("orders", 0) != old })

	// After Heal the old leader makes a majority with one other node.
	o.cluster.Heal()
	o.cluster.Kill(old%3 + 1)
	o.write(addresses...)
}

// One of the three nodes is the controller. Two nodes that are named are the majority.
func TestTopicsAreCreatedWhileANodeIsCutOff(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		named  []int
		cutOff int
	}{"1": {[]int{1}, 1}, "2": {[]int{2}, 2}, "1 and 2": {[]int{1, 2}, 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &orders{t: t, cluster: chroniktest.Start(t, chroniktest.Nodes(3))}
			o.cluster.Partition(c.named...)
			o.cluster.CreateTopic("orders", 3)
			for p := range int32(3) {
				if o.cluster.Leader("orders", p) == c.cutOff {
					t.Errorf("the node that is cut off leads partition %d", p)
				}
			}
			o.cluster.Restart(c.cutOff)
			o.cluster.CreateTopic("second", 1)

			o.cluster.Heal()
			address := o.cluster.Addrs()[c.cutOff-1]
			require.Until(t, "the restarted node serves", func() bool {
				conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
				return err == nil && conn.Close() == nil
			})
			o.write(address)
		})
	}
}

func TestSettingsApply(t *testing.T) {
	t.Parallel()
	o := &orders{t: t, cluster: chroniktest.Start(t, chroniktest.Setting("num.partitions", "7"))}
	o.cluster.CreateTopic("orders", -1)
	client, ctx := o.client(o.cluster.Addrs())
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	must(t, err)
	if got := len(topics["orders"].Partitions); got != 7 {
		t.Fatalf("%d partitions", got)
	}
}

func TestNothingIsLeftBehind(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	var open net.Conn
	t.Run("cluster", func(t *testing.T) {
		o := startOrders(t, chroniktest.Nodes(3), chroniktest.OnDisk())
		o.write(o.cluster.Addrs()...)
		var err error
		open, err = new(net.Dialer).DialContext(t.Context(), "tcp", o.cluster.Addrs()[0])
		must(t, err)
		o.cluster.Kill(2)
		o.cluster.Partition(3)
		o.cluster.Restart(3)
	})
	defer open.Close()
	if _, err := open.Read(make([]byte, 1)); err == nil {
		t.Error("a client's connection is still open")
	}
	left, err := os.ReadDir(temporary)
	must(t, err)
	if len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestMistakesFailTheTest(t *testing.T) {
	for want, mistake := range map[string]func(chroniktest.T){
		"1 to 9 nodes":                func(t chroniktest.T) { chroniktest.Start(t, chroniktest.Nodes(0)) },
		"did you mean num.partitions": func(t chroniktest.T) { chroniktest.Start(t, chroniktest.Setting("num.partition", "1")) },
		"chooses ids":                 func(t chroniktest.T) { chroniktest.Start(t, chroniktest.Setting("log.dir", "x")) },
		"there is no node 0":          func(t chroniktest.T) { chroniktest.Start(t).Kill(0) },
		"named twice":                 func(t chroniktest.T) { chroniktest.Start(t).Restart(1, 1) },
		"INVALID_TOPIC":               func(t chroniktest.T) { chroniktest.Start(t).CreateTopic("a b", 1) },
	} {
		s := newT()
		func() {
			defer s.end()
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("the failure is %q, want %q in it", got, want)
				}
			}()
			mistake(s)
		}()
		if want == "named twice" && !strings.Contains(s.log.String(), "Raft cluster initialized") {
			t.Errorf("the failed test has printed %q", s.log.String())
		}
	}
}

// BenchmarkStart gives the time until a cluster is ready, and that of its stop.
func BenchmarkStart(b *testing.B) {
	for _, nodes := range []int{1, 3} {
		for _, store := range []string{"memory", "disk"} {
			b.Run(fmt.Sprint(store, "/", nodes), func(b *testing.B) {
				options := []chroniktest.Option{chroniktest.Nodes(nodes)}
				if store == "disk" {
					options = append(options, chroniktest.OnDisk())
				}
				var starting time.Duration
				for b.Loop() {
					s, began := newT(), time.Now()
					chroniktest.Start(s, options...)
					starting += time.Since(began)
					s.end()
				}
				b.ReportMetric(starting.Seconds()*1000/float64(b.N), "ms/start")
			})
		}
	}
}
