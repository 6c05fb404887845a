// Command exactlyonce writes exactly one receipt for each order, even if it is killed and started again.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/orders/connection"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	// Each instance needs a name of its own, and keeps it when it restarts.
	name := "receipts-" + cmp.Or(os.Getenv("INSTANCE"), "1")
	options, err := connection.Options(
		kgo.TransactionalID(name),
		kgo.InstanceID(name), // After a restart, it gets its partitions back at once.
		kgo.ConsumerGroup("receipts"),
		kgo.ConsumeTopics("orders"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.DefaultProduceTopic("receipts"),
	)
	if err != nil {
		return err
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	defer session.Close()
	// Getting the producer id aborts the transaction that a killed predecessor has left open.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}

	for {
		fetches := session.PollRecords(ctx, 100)
		if err := fetches.Err(); err != nil {
			return err
		}
		// Ctrl+C lets the current transaction finish.
		if err := transact(context.WithoutCancel(ctx), session, fetches.Records()); err != nil {
			return err
		}
	}
}

// transact commits the receipts together with the offsets of their orders, or neither.
// If a rebalance aborts the transaction, the orders are delivered again.
func transact(ctx context.Context, session *kgo.GroupTransactSession, orders []*kgo.Record) error {
	if err := session.Begin(); err != nil {
		return err
	}
	var receipts []*kgo.Record
	for _, order := range orders {
		receipts = append(receipts, kgo.KeySliceRecord(order.Key, fmt.Appendf(nil, "order is %s", order.Value)))
	}
	if err := session.ProduceSync(ctx, receipts...).FirstErr(); err != nil {
		_, abortErr := session.End(ctx, kgo.TryAbort)
		return errors.Join(fmt.Errorf("write to the topic receipts: %w", err), abortErr)
	}
	committed, err := session.End(ctx, kgo.TryCommit)
	if committed {
		fmt.Printf("committed %d receipts\n", len(receipts))
	}
	return err
}
