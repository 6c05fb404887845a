package bench

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/internal/tools/bench/requirement"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// options returns the options of a verified run, which ends after a few records.
func options(b *brokertest.Broker, topic string) Options {
	return Options{
		Servers: []string{b.Addr}, Name: "test", Topic: topic, Partitions: 3, Verify: true,
		Plan: load.Plan{
			Mode: load.Produce, Records: 200, Duration: time.Hour, Concurrency: 16, Clients: 1, Buffered: 1000,
			Acks: -1, InFlight: 5, DeliveryTimeout: 30 * time.Second, TransactionRecords: 10, Compression: "none", Partitioner: "sticky",
			Shape: payload.Shape{Size: 100, Pattern: payload.Random},
		},
	}
}

// endEarly makes a run end after a warm-up and the first second in which every side has handled records. Its senders linger, so that
// it costs little.
func endEarly(o *Options) {
	early, ended := make(chan struct{}), false
	o.Early, o.Plan.Records, o.Plan.WarmUp, o.Plan.Linger = early, 0, 50*time.Millisecond, 20*time.Millisecond
	o.Second = func(_ int, _ []string, points []result.Point) {
		idle := slices.ContainsFunc(points, func(p result.Point) bool { return p.Records == 0 })
		if !idle && !ended {
			ended = true
			close(early)
		}
	}
}

// measure checks the options and runs them.
func measure(t *testing.T, o Options) *result.Result {
	t.Helper()
	require.NoError(t, o.Check())
	r, err := Run(brokertest.Context(t), o)
	require.NoError(t, err)
	return r
}

// Every connection of a run uses the TLS configuration.
func TestRunOverTLS(t *testing.T) {
	t.Parallel()
	authority := certtest.NewAuthority(t, "ca")
	pair := authority.Issue(t, pkix.Name{CommonName: "node"})
	b := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0",
		"ssl.keystore.location="+certtest.Write(t, t.TempDir(), "node.pem", pair.Certificate, pair.Key))
	o := options(b, "secured")
	o.TLS = &tls.Config{RootCAs: authority.Pool()}
	o.Plan.Mode = load.EndToEnd
	if v := measure(t, o).Verified; v == nil || v.Missing != 0 || v.Damaged != 0 {
		t.Errorf("verified: %+v", v)
	}
}

// Each mode runs until it has sent its records or is ended early, and every acknowledged record is read back.
func TestEveryProduceMode(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	for name, change := range map[string]func(*load.Plan){
		"callers":      func(*load.Plan) {},
		"clients":      func(p *load.Plan) { p.Clients = 3 },
		"async":        func(p *load.Plan) { p.Async = true },
		"two async":    func(p *load.Plan) { p.Async, p.Clients = true, 2 },
		"idempotent":   func(p *load.Plan) { p.Async, p.Idempotent = true, true },
		"transactions": func(p *load.Plan) { p.Transactional, p.Clients = true, 2 },
		"leader":       func(p *load.Plan) { p.Acks = 1 },
		"rate":         func(p *load.Plan) { p.Rate = 2000 },
		"end-to-end":   func(p *load.Plan) { p.Mode, p.Rate = load.EndToEnd, 2000 },
		"mixed":        func(p *load.Plan) { p.Mode = load.Mixed },
		"text by zstd": func(p *load.Plan) { p.Shape, p.Compression = payload.Shape{Size: 100, Pattern: payload.Text}, "zstd" },
		"round robin":  func(p *load.Plan) { p.Partitioner, p.Linger, p.BatchBytes = "round-robin", time.Millisecond, 4096 },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := options(b, strings.ReplaceAll(name, " ", "-"))
			change(&o.Plan)
			if o.Plan.Mode == load.Mixed { // it takes no number of records
				endEarly(&o)
			}
			r := measure(t, o)
			for i, side := range o.Plan.Mode.Sides() {
				if r.Sides[i].Name != side || r.Sides[i].Records == 0 || len(r.Sides[i].Errors) != 0 {
					t.Errorf("side %s: %d records, errors %v", r.Sides[i].Name, r.Sides[i].Records, r.Sides[i].Errors)
				}
			}
			if v := r.Verified; v.Missing+v.Damaged+v.Duplicated != 0 || v.Read != v.Acknowledged || v.Acknowledged < r.Sides[0].Records {
				t.Errorf("%d records, %+v", r.Sides[0].Records, v)
			}
			if r.Cluster.Partitions != 3 || r.Cluster.Brokers != 1 || o.Early != nil && r.Seconds < 1 {
				t.Errorf("%+v, %g s", r.Cluster, r.Seconds)
			}
			if most := o.Plan.Rate * (r.Seconds + r.WarmUp); most != 0 && r.Sides[0].Records > int64(most)+1 {
				t.Errorf("%d records at %g a second in %g s", r.Sides[0].Records, o.Plan.Rate, r.Seconds)
			}
			if err := o.CheckResult(r); err != nil {
				t.Error(err)
			}
		})
	}
}

// Consume mode reads the topic from start to end, and then stops.
func TestConsumeReadsWhatIsThere(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	o := options(b, "t")
	written := measure(t, o)
	o.Verify, o.Partitions = false, 0
	o.Plan.Mode, o.Plan.Records, o.Plan.Duration, o.Plan.Clients = load.Consume, 0, time.Minute, 2
	r := measure(t, o)
	if got, want := r.Sides[0].Records, written.Verified.Acknowledged; got != want || r.Sides[0].Bytes != want*100 || r.Seconds > 30 {
		t.Errorf("%d records read in %g s, %d written", got, r.Seconds, want)
	}
	const seconds = 0.2 // with a rate limit it takes at least this long, and still reads everything
	o.Plan.Rate = float64(written.Verified.Acknowledged) / seconds
	if r := measure(t, o); r.Sides[0].Records != written.Verified.Acknowledged || r.Seconds < seconds {
		t.Errorf("at %g/s %d records read in %g s, %d written", o.Plan.Rate, r.Sides[0].Records, r.Seconds, written.Verified.Acknowledged)
	}
}

// Catch-up mode reads the backlog beside the producers, not before the warm-up is over, and then ends the run.
func TestCatchUpEndsWithTheBacklog(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	o := options(b, "t")
	o.Plan.Mode = load.CatchUp
	if _, err := Run(brokertest.Context(t), o); err == nil || !strings.Contains(err.Error(), "nothing in it to read") {
		t.Errorf("without a backlog: %v", err)
	}
	o.Plan.Mode = load.Produce
	backlog := measure(t, o).Verified.Acknowledged
	o.Plan.Mode, o.Plan.Records, o.Plan.WarmUp, o.Plan.Linger = load.CatchUp, 0, 200*time.Millisecond, 20*time.Millisecond
	r, err := Run(brokertest.Context(t), o)
	if err != nil && !errors.Is(err, result.ErrNoRecords) { // the backlog may be read before a record is acknowledged
		t.Fatal(err)
	}
	if r.Sides[1].Records < backlog || r.Verified.Acknowledged == 0 || r.Verified.Missing != 0 {
		t.Errorf("a backlog of %d: %+v", backlog, r)
	}
}

func TestVerifyFindsLostDuplicatedAndDamagedRecords(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	o := options(b, "t")
	o.Partitions, o.Plan.Idempotent = 1, true
	var lost int64
	o.Note = func(text string) {
		if strings.HasPrefix(text, "reading back") {
			lost = sabotage(t, b, o.Topic)
		}
	}
	r := measure(t, o)
	if v := r.Verified; v.Missing != lost || v.Duplicated != 1 || v.Damaged != 1 || v.Read != v.Acknowledged-lost+2 {
		t.Errorf("%d lost, one doubled, one damaged: %+v", lost, v)
	}
	err := o.CheckResult(r)
	for _, what := range []string{"3 acknowledged records are missing", "1 records are damaged", "1 records are there more than once"} {
		if err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("%v, want %s", err, what)
		}
	}
}

// sabotage deletes the first records of partition 0, and writes the next one twice again,
// once with a bit flipped. It returns how many are lost.
func sabotage(t *testing.T, b *brokertest.Broker, topic string) int64 {
	ctx := brokertest.Context(t)
	const lost = 3
	c := b.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(lost)}}))
	first := c.Read(1)[0]
	flipped := slices.Clone(first.Value)
	flipped[50] ^= 1
	for _, value := range [][]byte{first.Value, flipped} {
		c.Send(&kgo.Record{Topic: topic, Value: value})
	}
	_, err := c.Admin.DeleteRecords(ctx, kadm.Offsets{topic: {0: {Topic: topic, Partition: 0, At: lost}}})
	require.NoError(t, err)
	return lost
}

// A topic is deleted only if the run created it and Delete is set.
func TestOnlyACreatedTopicIsDeleted(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	for _, c := range []struct {
		topic           string
		before, deletes bool
		there           bool
	}{{"kept", false, false, true}, {"another's", true, true, true}, {"ours", false, true, false}} {
		o := options(b, strings.ReplaceAll(c.topic, "'", "-"))
		admin := b.Client().Admin
		if c.before {
			_, err := admin.CreateTopic(t.Context(), 3, 1, nil, o.Topic)
			require.NoError(t, err)
		}
		o.Delete = c.deletes
		measure(t, o)
		topics, err := admin.ListTopics(t.Context())
		if err != nil || topics.Has(o.Topic) != c.there {
			t.Errorf("%s: there %t, %v", c.topic, topics.Has(o.Topic), err)
		}
	}
}

// The error says why the run is impossible.
func TestWhatCannotBeMeasured(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	measure(t, options(b, "three"))
	ended := make(chan struct{})
	close(ended)
	for want, change := range map[string]func(*Options){
		"--partitions 4: topic three is there already, with 3": func(o *Options) { o.Topic, o.Partitions = "three", 4 },
		"INVALID_REPLICATION_FACTOR":                           func(o *Options) { o.Topic, o.Replication = "new", 3 },
		"there is no such topic": func(o *Options) {
			o.Plan.Mode, o.Plan.Records, o.Verify, o.Topic = load.Consume, 0, false, "none"
		},
		"interrupted before anything was measured": func(o *Options) { o.Early = ended },
	} {
		o := options(b, "t")
		change(&o)
		if err := o.Check(); err != nil {
			t.Errorf("%s: %v", want, err)
		}
		if r, err := Run(brokertest.Context(t), o); r != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, %v, want %s", r, err, want)
		}
	}
}

func TestUnreachableCluster(t *testing.T) {
	t.Parallel()
	o := options(&brokertest.Broker{Addr: "127.0.0.1:" + brokertest.FreePort(t)}, "t")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := Run(ctx, o); err == nil {
		t.Error("it was measured")
	}
}

// The error begins with the flag to change.
func TestWrongOptionsAreRefused(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"--bootstrap-servers":  func(o *Options) { o.Servers = nil },
		"--topic":              func(o *Options) { o.Topic = "" },
		"--partitions":         func(o *Options) { o.Partitions = -1 },
		"--replication-factor": func(o *Options) { o.Replication = -1 },
		"--mode":               func(o *Options) { o.Plan.Mode = "both" },
		"--duration":           func(o *Options) { o.Plan.Duration = 0 },
		"--warm-up":            func(o *Options) { o.Plan.WarmUp = -1 },
		"--concurrency":        func(o *Options) { o.Plan.Concurrency = 0 },
		"--clients":            func(o *Options) { o.Plan.Clients = 0 },
		"--rate":               func(o *Options) { o.Plan.Rate = -1 },
		"--buffered":           func(o *Options) { o.Plan.Buffered = 0 },
		"--linger":             func(o *Options) { o.Plan.Linger = time.Hour },
		"--batch-size":         func(o *Options) { o.Plan.BatchBytes = -1 },
		"--delivery-timeout":   func(o *Options) { o.Plan.DeliveryTimeout = 0 },
		"--message-size 0":     func(o *Options) { o.Plan.Shape.Size = 0 },
		"--message-size 1":     func(o *Options) { o.Plan.Shape.Size = 1 << 30 },
		"--compressibility":    func(o *Options) { o.Plan.Shape.Compressibility = 2 },
		"--compression":        func(o *Options) { o.Plan.Compression = "rar" },
		"--partitioner":        func(o *Options) { o.Plan.Partitioner = "none" },
		"--acks 2":             func(o *Options) { o.Plan.Acks = 2 },
		"--max-in-flight":      func(o *Options) { o.Plan.InFlight = 0 },
		"--idempotent":         func(o *Options) { o.Plan.Idempotent, o.Plan.Acks = true, 1 },
		"--transactional":      func(o *Options) { o.Plan.Transactional, o.Plan.Async = true, true },
		"--transaction-records": func(o *Options) {
			o.Plan.Transactional, o.Plan.TransactionRecords = true, 0
		},
		"--mode end-to-end needs --message-size": func(o *Options) {
			o.Plan.Mode, o.Plan.Shape.Size = load.EndToEnd, 10
		},
		"--verify needs --message-size":  func(o *Options) { o.Plan.Shape.Size = 10 },
		"--verify needs --acks":          func(o *Options) { o.Plan.Acks = 0 },
		"--verify: --mode consume":       func(o *Options) { o.Plan.Mode = load.Consume },
		`--require "missing=0": it is`:   func(o *Options) { o.Verify, o.Required = false, conditions("missing=0") },
		`--require "consume.errors=0": `: func(o *Options) { o.Required = conditions("consume.errors=0") },
		`--require "p99<1s": no latency`: func(o *Options) {
			o.Verify, o.Plan.Mode, o.Required = false, load.Consume, conditions("p99<1s")
		},
	} {
		o := options(&brokertest.Broker{Addr: "localhost:9092"}, "t")
		o.Plan.Records = 0
		change(&o)
		if err := o.Check(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func conditions(text string) []requirement.Condition {
	c, err := requirement.Parse(text)
	if err != nil {
		panic(err)
	}
	return c
}

// Each consumer gets each record, batches are counted, and a new topic has the given settings.
func TestConsumersBatchesAndTopicConfig(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	o := options(b, "t")
	o.Plan.Mode, o.Plan.Consumers = load.EndToEnd, 3
	o.Plan.Shape, o.Plan.Compression, o.Plan.CountBatches = payload.Shape{Size: 1024, Pattern: payload.JSON}, "zstd", true
	r := measure(t, o)
	if got := r.Sides[1].Records; got != 600 {
		t.Errorf("%d records were consumed", got)
	}
	if c := r.Batching; c.Records > 200 || c.PerBatch() < 1 || c.Bytes > c.Records*1024/2 {
		t.Errorf("%+v", c)
	}
	o.Topic, o.TopicConfig = "other", []string{"flush.messages=never"}
	if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "flush.messages") {
		t.Errorf("the setting did not reach the broker: %v", err)
	}
}
