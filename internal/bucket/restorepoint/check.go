package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// Each point builds on the one before, so a lost tail object would spoil all later points. The controller therefore
// compares its inventory with the store. What is lost leaves the inventory, and the next round writes it from the disks.

// tailReadsMax is the number of tail objects that one check downloads at most, in turn. The others are checked by their
// sizes in a listing, unless one is found lost.
const tailReadsMax = 64

// storeCheck is the state of the checks.
type storeCheck struct {
	// last is when the last periodic check ended.
	last time.Time
	// failed is set if a round has failed since the last check. The store may have lost objects meanwhile.
	failed bool
	// next is the sequence number at which the downloads go on.
	next int64
	// outdated is the older point that point.NewestKey was last found to name. An immutable store names it for ever.
	outdated string
}

// noteRound takes the outcome of a round.
func (c *storeCheck) noteRound(err error) {
	c.failed = c.failed || err != nil && !errors.Is(err, rules.ErrVoid)
}

// checkStored checks the newest point and its tails every remote.sweep.interval.ms, and after a failed round. The
// inventory must be loaded.
func (w *pointWriter) checkStored(ctx context.Context, sched schedule, c *storeCheck) error {
	bucket := w.Relay.Image().Bucket
	periodic := time.Since(c.last) >= sched.SweepInterval
	if !periodic && !c.failed || sched.LagMax < 0 || !w.inventory.isCurrent(&bucket) {
		return nil
	}
	reads := 0
	if periodic {
		reads = tailReadsMax
	}
	if err := w.checkNewest(ctx, &bucket, c); err != nil {
		return err
	}
	if err := w.checkTails(ctx, bucket.ID, reads, time.Now().Add(sched.LagMax/8), c); err != nil {
		return err
	}
	c.failed = false
	if periodic {
		c.last = time.Now()
	}
	return nil
}

// checkNewest has a new point written if the newest one is lost, or if the object at point.NewestKey does not name it.
func (w *pointWriter) checkNewest(ctx context.Context, bucket *meta.Bucket, c *storeCheck) error {
	inv, store := w.inventory, w.Store(bucket.ID)
	if inv.Key == "" || inv.dirty {
		return nil // a new point follows anyway
	}
	_, err := w.readPoint(ctx, bucket.ID, inv.Key)
	if point.IsDamage(err) { // the sweep could not use it as its horizon
		inv.History = slices.DeleteFunc(inv.History, func(p meta.RestorePoint) bool { return p.Key == inv.Key })
	}
	if err == nil {
		err = point.Reread(store, func(store objstore.Store) error {
			named, _, err := point.ReadNewest(ctx, store, bucket.ID)
			if err != nil {
				return fmt.Errorf("read %s: %w", point.NewestKey(bucket.ID), err)
			}
			if named.Key != inv.Key && named.Key != c.outdated { // as after a write that took effect late
				inv.dirty, c.outdated = true, named.Key
			}
			return nil
		})
	}
	if !point.IsDamage(err) {
		return err
	}
	w.Logger.Warn("The newest restore point is missing or damaged; another is written", "error", err)
	inv.dirty = true
	return nil
}

// checkTails removes the lost tail objects from the inventory. It downloads the given number of objects, but after the
// first it begins none past until, since no round runs meanwhile. Of the others it downloads those that the listing does not
// show in full size, since a listing may be out of date.
func (w *pointWriter) checkTails(ctx context.Context, folder string, reads int, until time.Time, c *storeCheck) error {
	inv, store := w.inventory, w.Store(folder)
	used := point.Point{Tails: inv.TailsOf(nil)}
	first := used.TailIndex(c.next)
	tails := slices.Concat(used.Tails[first:], used.Tails[:first])
	var absent map[string]int64
	var lost []string
	for i, t := range tails {
		if i > 0 && i < reads && time.Now().After(until) {
			reads = i
		}
		if i == reads && len(lost) == 0 {
			var err error
			if absent, err = unlistedTails(ctx, store, folder, tails[i:]); err != nil {
				return err
			}
		}
		_, doubtful := absent[t.Key]
		needed := len(lost) == 0 || slices.Contains(inv.Tails, t)
		if !needed || i >= reads && !doubtful && len(lost) == 0 {
			continue
		}
		_, err := t.Read(ctx, store)
		switch {
		case point.IsDamage(err):
			lost = append(lost, t.Key)
			inv.dropLost(&t)
		case err != nil:
			return fmt.Errorf("read %s: %w", t.Key, err)
		}
		if i < reads {
			c.next = t.Sequence + 1
		}
	}
	if len(lost) > 0 {
		w.Logger.Warn("Records of the newest restore point are missing or damaged; they are uploaded again", "object", lost[0])
	}
	return nil
}

// unlistedTails returns the sizes, by key, of those tail objects that a listing lacks or shows with another size.
func unlistedTails(ctx context.Context, store objstore.Store, folder string, tails []point.Tail) (map[string]int64, error) {
	sizes := make(map[string]int64, len(tails))
	if len(tails) == 0 {
		return sizes, nil
	}
	for _, t := range tails {
		sizes[t.Key] = t.Bytes
	}
	for entry, err := range store.List(ctx, point.TailsPrefix(folder)) {
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", point.TailsPrefix(folder), err)
		}
		if sizes[entry.Key] == entry.Size {
			delete(sizes, entry.Key)
		}
	}
	return sizes, nil
}
