package tenants

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/platform/retry"
)

// serviceTimeout bounds one round of the neighbour, which takes milliseconds. It is shorter than the 30 s after which a node
// disconnects a stalled client, so the neighbour cannot pass by waiting for that.
const serviceTimeout = 20 * time.Second

// newNeighbour returns a client that produces to the neighbour's topic, and consumes it in a group from its present end. It
// names that offset: kgo resolves a time with two requests, and skips a record that arrives between them.
func (t *trial) newNeighbour(group string) *kgo.Client {
	ctx, cancel := context.WithTimeout(t.Ctx, serviceTimeout)
	defer cancel()
	admin := kadm.NewClient(t.client(neighbour))
	defer admin.Close()
	ends, err := position.End().Resolve(ctx, admin, neighbour)
	t.NoError(err)
	return t.client(neighbour, kgo.DefaultProduceTopic(neighbour), kgo.ConsumeTopics(neighbour), kgo.ConsumerGroup(group),
		kgo.DisableAutoCommit(), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumeResetOffset(kgo.NewOffset().At(ends[neighbour][0].At)))
}

// round produces a compressed record that is no small request, consumes it, and commits its offset.
func round(ctx context.Context, c *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	value := make([]byte, 200<<10)
	_, _ = rand.Read(value[:len(value)/2]) // it never fails
	produced := make(chan error, 1)
	c.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) { produced <- err })
	var err error
	select {
	case err = <-produced:
	case <-ctx.Done(): // the client does not give up a batch that it has sent
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("the neighbour cannot produce: %w", err)
	}
	for {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("the neighbour cannot consume: %w", err)
		}
		for r := range fetches.RecordsAll() {
			if !bytes.Equal(r.Value, value) {
				continue
			}
			if err := c.CommitRecords(ctx, r); err != nil {
				return fmt.Errorf("the neighbour cannot commit: %w", err)
			}
			return nil
		}
	}
}

// neighbourIsServed checks one round of a new client, with new connections and a new group.
func (t *trial) neighbourIsServed() {
	c := t.newNeighbour(neighbour + "-" + rand.Text())
	defer c.Close()
	t.NoError(round(t.Ctx, c))
}

// keepNeighbourBusy runs rounds of one client until stop is called, which returns the error of the round that has failed.
func (t *trial) keepNeighbourBusy() (stop func() error) {
	c := t.newNeighbour(neighbour)
	t.NoError(round(t.Ctx, c))
	ctx, cancel := context.WithCancel(t.Ctx)
	t.atEnd(cancel)
	result := make(chan error, 1)
	go func() {
		var err error
		for err == nil && retry.Sleep(ctx, 100*time.Millisecond) == nil {
			err = round(t.Ctx, c)
		}
		result <- err
	}()
	return func() error {
		cancel()
		return <-result
	}
}
