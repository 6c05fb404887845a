// Command producer writes three orders, and prints where they were stored.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/orders/connection"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	err := produce(ctx)
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func produce(ctx context.Context) error {
	options, err := connection.Options(kgo.DefaultProduceTopic("orders"))
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()

	orders := []*kgo.Record{
		kgo.KeyStringRecord("bob", "new"),
		kgo.KeyStringRecord("carol", "new"),
		kgo.KeyStringRecord("bob", "paid"),
	}
	for _, result := range client.ProduceSync(ctx, orders...) {
		if result.Err != nil {
			return fmt.Errorf("not delivered: %w", result.Err)
		}
		fmt.Printf("partition %d, offset %d\n", result.Record.Partition, result.Record.Offset)
	}
	return nil
}
