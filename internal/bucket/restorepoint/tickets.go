package restorepoint

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
)

// What the newest point in the store does not need, no cluster that shares the folder needs. To delete more, a sweep has to show
// itself to copies of the cluster's disks, and a full store takes no stamp. So the clusters then tell each other by deleting
// tickets, small objects that are written while there is room:
//
//   - A sweep claims the folder by deleting ticketsPerClaim of them at random, and waits for two sweep intervals.
//   - A cluster that misses a ticket which it has not deleted objects by deleting all.
//   - A claim holds while the other tickets stay. Without tickets there is none, until the store takes writes again.
const (
	ticketCount     = 16
	ticketsPerClaim = 2 // so two claims at the same moment look like one in 1 of 120 cases
)

// tickets is what the active controller knows of them.
type tickets struct {
	// left has the keys that were last seen, without those of the claim.
	left []string
	// claim has the keys that were deleted at the time claimed.
	claim   []string
	claimed time.Time
	// doubts is Owner.Doubts as of then. After a doubt, the store may be another one.
	doubts int64
}

func ticketsPrefix(folder string) string { return tiering.OwnerPrefix(folder) + "tickets/" }

// watchTickets lists the tickets, and objects to another cluster's claim.
func (s *sweeper) watchTickets(ctx context.Context) error {
	t, folder := &s.tickets, s.Relay.Image().Bucket.ID
	if _, doubt := s.Owner.Doubt(); folder == "" || doubt != nil {
		return nil // a sweep stops at the doubt
	}
	if doubts := s.Owner.Doubts(); doubts != t.doubts {
		*t = tickets{doubts: doubts}
	}
	store := s.Store(folder)
	var listed []string
	for entry, err := range store.List(ctx, ticketsPrefix(folder)) {
		if err != nil {
			return fmt.Errorf("list %s: %w", ticketsPrefix(folder), err)
		}
		if !slices.Contains(t.claim, entry.Key) {
			listed = append(listed, entry.Key)
		}
	}
	for _, key := range t.left {
		if slices.Contains(listed, key) {
			continue
		}
		switch err := store.Get(ctx, key, 0, make([]byte, 1)); { // the listing may be out of date
		case err == nil:
			listed = append(listed, key)
		case !point.IsDamage(err):
			return fmt.Errorf("read %s: %w", key, err)
		default:
			t.claimed = time.Time{}
			if err := s.Owner.CheckMarker(ctx); err != nil { // a mount may be absent
				return err
			}
			if err := store.Delete(ctx, slices.Concat(listed, t.left)); err != nil {
				return fmt.Errorf("delete %s: %w", ticketsPrefix(folder), err)
			}
			s.Logger.Warn("A copy of this cluster's disks may be using its folder, and cannot write to it; neither deletes what the other "+
				"may need", "missing", key)
			t.left, t.claim = nil, nil
			return nil
		}
	}
	t.left = listed
	return nil
}

// renewTickets ends a claim, and writes the missing tickets if the store takes them.
func (s *sweeper) renewTickets(ctx context.Context) {
	t, folder := &s.tickets, s.Relay.Image().Bucket.ID
	t.claim, t.claimed = nil, time.Time{}
	for n := range ticketCount {
		if key := fmt.Sprint(ticketsPrefix(folder), n); !slices.Contains(t.left, key) {
			if s.Store(folder).Put(ctx, key, []byte{'\n'}) != nil {
				return
			}
			t.left = append(t.left, key)
		}
	}
}

// claim returns nil if the cluster has claimed the folder for long enough, and nobody has objected.
func (s *sweeper) claim(ctx context.Context, sched schedule) error {
	t, folder := &s.tickets, s.Relay.Image().Bucket.ID
	if err := s.watchTickets(ctx); err != nil {
		return err
	}
	store := s.Store(folder)
	if len(t.claim) == 0 { // otherwise a failed deletion is repeated
		if len(t.left) <= ticketsPerClaim {
			return fmt.Errorf("%w while it takes no writes, since a copy of this cluster's disks may need them. Stop any such copy, "+
				"and make room for a few small objects, as by raising the quota", errKept)
		}
		rand.Shuffle(len(t.left), func(i, j int) { t.left[i], t.left[j] = t.left[j], t.left[i] })
		t.claim, t.left = slices.Clone(t.left[:ticketsPerClaim]), t.left[ticketsPerClaim:]
	}
	if t.claimed.IsZero() {
		if err := store.Delete(ctx, t.claim); err != nil {
			return fmt.Errorf("delete in %s: %w", ticketsPrefix(folder), err)
		}
		t.claimed = time.Now()
	}
	if time.Since(t.claimed)/2 < sched.SweepInterval {
		return fmt.Errorf("%w for two more sweeps: it takes no writes, so a copy of this cluster's disks gets time to object", errKept)
	}
	if err := store.Get(ctx, t.left[0], 0, make([]byte, 1)); err != nil { // a stale listing may hide an objection
		return fmt.Errorf("read %s: %w", t.left[0], err)
	}
	return nil
}
