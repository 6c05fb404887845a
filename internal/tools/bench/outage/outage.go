// Package outage times a failover as a producer sees it: by the longest gap between two acknowledgements.
package outage

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/client"
)

const (
	// recordsBefore is how many records KillLeader produces before the kill.
	recordsBefore = 100
	// recordBytes is the size of those records, small enough to cost nothing.
	recordBytes = 100
)

// LongestGap returns the longest time between two consecutive acknowledgements, of which the later one came after the
// fault. The first gap is not enough, because a response that was already on its way may arrive after the fault.
func LongestGap(acks []time.Time, fault time.Time) time.Duration {
	var longest time.Duration
	for i := 1; i < len(acks); i++ {
		if acks[i].After(fault) {
			longest = max(longest, acks[i].Sub(acks[i-1]))
		}
	}
	return longest
}

// KillLeader produces one record at a time, calls kill between two records, and returns the longest gap among the next
// recordsAfter acknowledgements. A route retries every millisecond, so the gap contains no client's backoff.
func KillLeader(ctx context.Context, route *client.Route, recordsAfter int, kill func() error) (time.Duration, error) {
	batch := client.Batch(1, recordBytes)
	var acks []time.Time
	produce := func(records int) error {
		for range records {
			if err := route.Produce(ctx, batch); err != nil {
				return err
			}
			acks = append(acks, time.Now())
		}
		return nil
	}
	if err := produce(recordsBefore); err != nil {
		return 0, err
	}
	fault := time.Now()
	if err := kill(); err != nil {
		return 0, err
	}
	if err := produce(recordsAfter); err != nil {
		return 0, fmt.Errorf("after the leader was killed: %w", err)
	}
	return LongestGap(acks, fault), nil
}
