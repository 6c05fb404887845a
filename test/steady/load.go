// Package steady produces to a topic continuously, and afterwards checks that all acknowledged records are there.
package steady

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/verify"
)

const (
	// rate is in records per second.
	rate = 500
	// stallTimeout is how long a load may go without an acknowledgement.
	stallTimeout = 20 * time.Second
	// buffered is how many records may be in flight: all that are due during the longest stall.
	buffered = rate * int(stallTimeout/time.Second)
)

// Load produces to a topic, with acks=all, and notes what was acknowledged.
type Load struct {
	topic    string
	seeds    kgo.Opt
	producer *kgo.Client
	running  *load.Background
	history  verify.History
}

// Start starts producing.
func Start(ctx context.Context, brokers []string, topic string) (*Load, error) {
	seeds := kgo.SeedBrokers(brokers...)
	producer, err := kgo.NewClient(seeds, kgo.DefaultProduceTopic(topic), kgo.RequiredAcks(kgo.AllISRAcks()))
	if err != nil {
		return nil, err
	}
	l := &Load{topic: topic, seeds: seeds, producer: producer}
	plan := load.AsyncPlan(1, buffered)
	plan.Rate = rate
	l.running = load.Start(ctx, load.Options{Plan: plan, Producer: producer, Hooks: load.Numbered(&l.history)})
	return l, nil
}

// AwaitProgress waits until another record is acknowledged.
func (l *Load) AwaitProgress() error {
	ctx, cancel := context.WithTimeout(context.Background(), stallTimeout)
	defer cancel()
	if err := l.history.Await(ctx, len(l.history.Acks())+1); err != nil {
		return fmt.Errorf("nothing was acknowledged in %s: %w", stallTimeout, err)
	}
	return nil
}

// ReadBack stops the load, and checks that no record has failed and that each is at the offset at which it was
// acknowledged. It returns the number of records.
func (l *Load) ReadBack(ctx context.Context) (count int, err error) {
	flushing, cancel := context.WithTimeout(context.Background(), stallTimeout)
	defer cancel()
	_, err = l.running.Stop(flushing)
	if err := cmp.Or(l.history.Err(), err); err != nil {
		return 0, err
	}
	acks := l.history.Acks()
	if len(acks) == 0 {
		return 0, errors.New("nothing was acknowledged")
	}
	contents, err := verify.ReadContents(ctx, []kgo.Opt{l.seeds}, l.topic)
	if err != nil {
		return len(acks), err
	}
	return len(acks), contents.CheckAcknowledged(acks)
}

// Close stops the load if necessary, and closes its client.
func (l *Load) Close() {
	l.running.Abort()
	l.producer.Close()
}
