// Command golang is four applications of franz-go that run without a break and report what they do;
// test/interop/adoption/clients.go describes them.
//
//	golang HOST:PORT,... USER NAME classic|consumer
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	partitions = 3
	patience   = 15 * time.Minute
	rest       = 50 * time.Millisecond
)

type runner struct {
	servers, user, name, protocol string
	stopped                       atomic.Bool
}

func main() {
	r := &runner{servers: os.Args[1], user: os.Args[2], name: os.Args[3], protocol: os.Args[4]}
	for _, application := range []func(context.Context) error{r.count, r.transact, r.copy, r.read} {
		go func() { report("failed", application(context.Background())) }()
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		r.stopped.Store(true)
	}
}

// report prints an error, if there is one.
func report(event string, err error) {
	if err != nil {
		fmt.Println(event, strings.ReplaceAll(err.Error(), "\n", " "))
	}
}

func (r *runner) options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(strings.Split(r.servers, ",")...), kgo.SASL(scram.Auth{User: r.user, Pass: r.user + "-secret"}.AsSha512Mechanism()),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelError, nil)), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.AlwaysRetryEOF(), kgo.UnknownTopicRetries(-1), kgo.RequestRetries(1 << 20), kgo.RetryTimeout(patience),
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }), kgo.MetadataMinAge(time.Second),
		kgo.TransactionTimeout(patience), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500 * time.Millisecond),
	}, more...)
}

func (r *runner) count(ctx context.Context) error {
	client, err := kgo.NewClient(r.options(kgo.DefaultProduceTopic(r.name + "-plain"))...)
	if err != nil {
		return err
	}
	n := 0
	for ; !r.stopped.Load(); time.Sleep(rest) {
		n++
		client.Produce(ctx, &kgo.Record{Partition: int32(n % partitions), Value: []byte(strconv.Itoa(n))}, func(record *kgo.Record, err error) {
			report("failed", err)
			if err == nil {
				fmt.Println("acked", string(record.Value))
			}
		})
	}
	err = client.Flush(ctx)
	fmt.Println("counted", n)
	return err
}

func (r *runner) transact(ctx context.Context) error {
	client, err := kgo.NewClient(r.options(kgo.DefaultProduceTopic(r.name+"-txn"), kgo.TransactionalID(r.name+"-txn"))...)
	if err != nil {
		return err
	}
	for n := 1; !r.stopped.Load(); n++ {
		time.Sleep(rest)
		if err := persist(client.BeginTransaction); err != nil {
			return err
		}
		var records []*kgo.Record
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Partition: p, Value: []byte(strconv.Itoa(n))})
		}
		outcome, err := "aborted", client.ProduceSync(ctx, records...).FirstErr()
		if err == nil && n%5 != 0 {
			if outcome, err = "unknown", client.EndTransaction(ctx, kgo.TryCommit); err == nil {
				fmt.Println("committed", n)
				continue
			}
		}
		report("recovered", err)
		if err := persist(func() error { return client.EndTransaction(ctx, kgo.TryAbort) }); err != nil {
			return err
		}
		fmt.Println(outcome, n)
	}
	fmt.Println("transacted")
	return nil
}

// persist calls until a broker has answered: franz-go gives up on a coordinator that refuses connections.
func persist(call func() error) error {
	for ; ; time.Sleep(time.Second) {
		err := call()
		if refusal, answered := errors.AsType[*kerr.Error](err); err == nil || answered && !refusal.Retriable {
			return err
		}
	}
}

// copy begins a new session after an error, as franz-go's documentation asks.
func (r *runner) copy(ctx context.Context) error {
	for {
		session, err := kgo.NewGroupTransactSession(r.options(kgo.TransactionalID(r.name+"-copy"), kgo.ConsumerGroup(r.name+"-copy"),
			kgo.InstanceID("only"), kgo.ConsumeTopics(r.name+"-plain"), kgo.DefaultProduceTopic(r.name+"-copy"))...)
		if err != nil {
			return err
		}
		// This ends the last session's transaction, for whose offsets the member would wait.
		err = persist(func() error { _, _, err := session.Client().ProducerID(ctx); return err })
		for ; err == nil; time.Sleep(rest) {
			err = copyOnce(ctx, session)
		}
		report("recovered", err)
		session.Close()
		time.Sleep(time.Second)
	}
}

func copyOnce(ctx context.Context, session *kgo.GroupTransactSession) error {
	var copies []*kgo.Record
	for _, record := range session.PollFetches(ctx).Records() {
		copies = append(copies, &kgo.Record{Partition: record.Partition, Value: record.Value})
	}
	if len(copies) == 0 {
		return nil
	}
	if err := session.Begin(); err != nil {
		return err
	}
	if err := session.ProduceSync(ctx, copies...).FirstErr(); err != nil {
		return err
	}
	_, err := session.End(ctx, kgo.TryCommit)
	return err
}

func (r *runner) read(ctx context.Context) error {
	options := r.options(kgo.ConsumerGroup(r.name+"-read"), kgo.ConsumeTopics(r.name+"-txn", r.name+"-copy"), kgo.DisableAutoCommit())
	if r.protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	for ; ; time.Sleep(rest) {
		fetches := client.PollFetches(ctx)
		// franz-go keeps its leader epoch when it skips markers and aborted records, and can then report a loss that there was not.
		// The test finds a real one by what is read.
		if lost, is := errors.AsType[*kgo.ErrDataLoss](fetches.Err()); is {
			report("recovered", lost)
		}
		for _, record := range fetches.Records() {
			fmt.Println("read", record.Topic, record.Partition, record.Offset, string(record.Value))
		}
		err := client.CommitRecords(ctx, fetches.Records()...)
		report("unstored", err)
		if err == nil {
			fmt.Println("stored")
		}
	}
}
