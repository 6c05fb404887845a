package measure

import (
	"context"
	"flag"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	// transactionRecords is how many records each transaction has, so how far apart the markers are.
	transactionRecords = 100
	// longBackoff keeps a single failing record unfinished for 15 s, so that the others have to pass it all the time.
	longBackoff = time.Second
	// drainMax is how long a group may take for its records.
	drainMax = 5 * time.Minute
)

// retries measures what failing records cost a share group with back-off. All groups consume the same partition.
type retries struct {
	runs, records   int
	backoff, outage time.Duration

	node   *harness.Single
	groups int // so far
}

// failures says which deliveries a consumer releases. since is the time from its first record.
type failures func(n int, deliveries int32, since time.Duration) bool

func retriesFlags(set *flag.FlagSet) measurement {
	r := &retries{}
	set.IntVar(&r.runs, "runs", 5, "how often each figure is taken; the cases take turns")
	set.IntVar(&r.records, "records", 500_000, "how many records the partition has")
	set.DurationVar(&r.backoff, "backoff", 100*time.Millisecond, "share.retry.backoff.ms, while throughput is measured")
	set.DurationVar(&r.outage, "outage", 30*time.Second, "how long a consumer releases all records (0: no outage)")
	return r
}

func (r *retries) Check() error {
	if r.runs < 1 || r.records < transactionRecords || r.backoff < time.Millisecond || r.outage < 0 {
		return fmt.Errorf("-runs must be at least 1, -records %d, -backoff 1ms and -outage 0", transactionRecords)
	}
	return nil
}

func (r *retries) Run(ctx context.Context, env *harness.Env) error {
	settings := []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "group.share.assignment.interval.ms=0"}
	return env.WithSingle(ctx, settings, func(node *harness.Single, _ net.Conn) error {
		r.node = node
		for _, topic := range []string{"plain", "transactional"} {
			env.Logf("%s producer", topic)
			if err := r.fill(ctx, topic); err != nil {
				return err
			}
			if err := r.throughput(ctx, env, topic); err != nil {
				return err
			}
		}
		return r.survive(ctx, env, "plain")
	})
}

// fill creates a topic, and writes the records. The value of each has 100 bytes, and is stamped with its number.
func (r *retries) fill(ctx context.Context, topic string) error {
	shape := comparison.Shape{Topic: topic, Partitions: 1, RecordBytes: 100, InFlight: transactionRecords, Records: int64(r.records)}
	if topic == "transactional" {
		shape.Transactions = transactionRecords
	}
	_, err := r.node.Run(ctx, shape)
	return err
}

func (r *retries) throughput(ctx context.Context, env *harness.Env, topic string) error {
	none := func(int, int32, time.Duration) bool { return false }
	hopeless := func(n int, _ int32, _ time.Duration) bool { return n%100 == 0 }
	cases := []struct {
		name    string
		backoff time.Duration
		records int
		fails   failures
	}{
		{"no failure, no back-off", 0, r.records, none},
		{"no failure", r.backoff, r.records, none},
		{"the first record always fails", longBackoff, r.records, func(n int, _ int32, _ time.Duration) bool { return n == 0 }},
		{"1 % fail once", r.backoff, r.records, func(n int, deliveries int32, _ time.Duration) bool { return n%100 == 0 && deliveries == 1 }},
		// The last two deliveries of each take a fetch of their own.
		{"1 % always fail", r.backoff, r.records / 5, hopeless},
		{"1 % always fail, no back-off", 0, r.records / 5, hopeless},
	}
	results := table.New("One partition of a share group, " + topic + " producer")
	defer results.Print(env.Out)
	results.Notef("%d records of 100 bytes, one consumer, a back-off of %v, or %v for the single record.", r.records, r.backoff, longBackoff)
	results.Notef("The time ends when each record was delivered once. The last two rows take a fifth of the records.")
	for range r.runs {
		rates := make([]float64, len(cases))
		for i, c := range cases {
			done := func(seen, _ int) bool { return seen >= c.records }
			took, _, err := r.consume(ctx, topic, c.backoff, c.fails, done)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			rates[i] = float64(c.records) / took.Seconds()
			results.Row(c.name).Add("records per s", rates[i]).Add("% of the first row", 100*rates[i]/rates[0])
		}
	}
	return nil
}

// survive has a consumer release all records for a while, with waits that add up to twice as long. All must come again.
func (r *retries) survive(ctx context.Context, env *harness.Env, topic string) error {
	if r.outage == 0 {
		return nil
	}
	env.Logf("an outage of %v", r.outage)
	const waits = 1 + 2 + 4 + 8
	backoff := (2 * r.outage / waits).Truncate(time.Millisecond) + time.Millisecond
	took, released, err := r.consume(ctx, topic, backoff, func(_ int, _ int32, since time.Duration) bool { return since < r.outage },
		func(_, accepted int) bool { return accepted == r.records })
	if err != nil {
		return fmt.Errorf("after the outage: %w", err)
	}
	results := table.New("An outage of the consumer's database")
	results.Row(fmt.Sprintf("%v, with a back-off of %v", r.outage, backoff)).Add("releases", float64(released)).
		Add("accepted records", float64(r.records)).Add("until all are accepted, s", took.Seconds())
	results.Print(env.Out)
	return nil
}

// consume lets a new group work on a topic until done, which gets the numbers of records that it has seen and has accepted.
// It returns the time from the first record, and the number of releases.
func (r *retries) consume(
	ctx context.Context, topic string, backoff time.Duration, fails failures, done func(seen, accepted int) bool,
) (_ time.Duration, released int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, drainMax+2*r.outage)
	defer cancel()
	r.groups++
	group := fmt.Sprint("retries-", r.groups)
	cluster, err := client.Open(ctx, r.node.Connection())
	if err != nil {
		return 0, 0, err
	}
	defer cluster.Close()
	err = groups.Client{Cluster: cluster, Timeout: harness.StartTimeout}.AlterSettings(ctx, group, map[string]*string{
		"share.auto.offset.reset": new("earliest"), "share.retry.backoff.ms": new(fmt.Sprint(backoff.Milliseconds())),
	})
	if err != nil {
		return 0, 0, err
	}
	consumer, err := r.node.NewClient(kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(10*time.Millisecond))
	if err != nil {
		return 0, 0, err
	}
	defer consumer.Close()
	var (
		began          time.Time
		seen, accepted int
	)
	for !done(seen, accepted) {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, 0, fmt.Errorf("%d records are delivered and %d accepted: %w", seen, accepted, err)
		}
		if began.IsZero() {
			began = time.Now()
		}
		since := time.Since(began)
		fetches.EachRecord(func(record *kgo.Record) {
			if record.DeliveryCount() == 1 {
				seen++
			}
			stamp, _ := payload.ReadStamp(record.Value) // fill has stamped all
			if fails(int(stamp.Sequence), record.DeliveryCount(), since) {
				released++
				record.Ack(kgo.AckRelease)
			} else {
				accepted++
				record.Ack(kgo.AckAccept)
			}
		})
	}
	return time.Since(began), released, nil
}
