//go:build linux

package load

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	rotatingName = "wanderer"
	// rotateAfter is how long one node is read from.
	rotateAfter = 3 * time.Second
	// rotatingFetchTimeout bounds one fetch, so that a node that is cut off is left soon.
	rotatingFetchTimeout = 2 * time.Second
)

// readRotating consumes all partitions from each node in turn, leader or follower, until ctx ends. It is the only client
// that would notice a follower serving uncommitted records.
func readRotating(ctx context.Context, o Options) error {
	client, err := o.client(kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer client.Close()
	next := make([]int64, o.Partitions)
	for turn := 0; ctx.Err() == nil; turn++ {
		broker := client.Broker(turn%len(o.Bootstrap) + 1)
		for end := time.Now().Add(rotateAfter); time.Now().Before(end) && ctx.Err() == nil; {
			got := 0
			for partition := range o.Partitions {
				began := history.Now()
				asked, cancel := context.WithTimeout(ctx, rotatingFetchTimeout)
				p, err := o.fetchFrom(asked, broker, partition, next[partition])
				cancel()
				if err != nil || p.next == next[partition] {
					continue // down, cut off, or behind: others are asked next
				}
				got++
				o.History.Add(history.Op{Began: began, Ended: history.Now(), Client: rotatingName, Kind: history.Read,
					Topic: o.label(), Partition: partition, Records: p.records})
				next[partition] = p.next
			}
			if got == 0 {
				_ = retry.Sleep(ctx, 100*time.Millisecond)
			}
		}
	}
	return nil
}
