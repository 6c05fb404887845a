package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// scrubTick is how often scrubLoop looks at its interval and at the folder's doubt, which takes no request.
	scrubTick = 2 * time.Second
	// scrubDelay is the time between two scrubs if the first has failed, or if this node has become a leader since. A
	// node's first scrub does not wait for it.
	scrubDelay = time.Minute
	// A scrub downloads scrubBytesPerHour for the time since the previous one, and at least scrubBytesMin.
	scrubBytesPerHour = 256 << 20
	scrubBytesMin     = 8 << 20
	// With a shorter interval than scrubReadInterval, only some scrubs download.
	scrubReadInterval = time.Second
)

// scrubbed is a partition's state between scrubs. Only the goroutine of scrubLoop uses it.
type scrubbed struct {
	digest uint64       // of the manifest's key and the listed objects, when nothing was missing
	next   model.Offset // where the downloads go on
	read   time.Time    // when they last had their turn
}

// Scrub starts a scrub soon. It does not block.
func (c *Copier) Scrub() { c.scrubNow.Store(true) }

// scrubLoop looks for damage in the remote logs that this node leads, every remote.sweep.interval.ms and when a doubt
// about the store has ended, until ctx ends.
func (c *Copier) scrubLoop(ctx context.Context) {
	seed, last, doubts := maphash.MakeSeed(), time.Now(), int64(0)
	var delay time.Duration
	var unread time.Duration // the sum of the intervals since the last downloads
	for retry.Sleep(ctx, min(scrubTick, c.values.Load().SweepInterval)) == nil {
		folder, elapsed := c.options.Folder, time.Since(last)
		due := elapsed >= c.values.Load().SweepInterval || elapsed >= delay && c.scrubSoon.Load()
		if _, doubt := folder.Doubt(); doubt != nil || !c.scrubNow.Swap(false) && !due && folder.Doubts() == doubts {
			continue
		}
		c.scrubSoon.Store(false)
		doubts = folder.Doubts()
		led := c.ledRemoteLogs()
		signal(c.notesDue)
		var budget int64
		unread += min(c.values.Load().SweepInterval, scrubReadInterval)
		if unread >= scrubReadInterval {
			budget, unread = max(scrubBytesMin, int64(elapsed.Hours()*scrubBytesPerHour)), 0
		}
		if err := c.scrub(ctx, led, seed, budget); err != nil {
			c.options.Logger.Debug("a scrub of the object store has failed", "error", err)
			c.scrubSoon.Store(true)
		}
		last, delay = time.Now(), scrubDelay
	}
}

// ledRemoteLogs returns the current leaderships of partitions that have a remote log.
func (c *Copier) ledRemoteLogs() []*leadership {
	return slices.DeleteFunc(c.leaderships(), func(l *leadership) bool {
		state := l.partition.State()
		return !state.Leading || !state.Remote.Exists() || !c.isOpen(l.partition)
	})
}

// scrub suspects the objects that a listing lacks, and those that fail a download. It returns an error if it could not
// begin. A partition that fails is left to the next scrub.
func (c *Copier) scrub(ctx context.Context, led []*leadership, seed maphash.Seed, budget int64) error {
	if len(led) == 0 {
		c.sourceFailure.Store(nil)
		return nil
	}
	if err := c.options.Folder.CheckMarker(ctx); err != nil {
		return err
	}
	c.recheckDamage()
	listings, err := c.listLogs(ctx, led, seed)
	if err != nil {
		return err
	}
	slices.SortFunc(led, func(a, b *leadership) int { return a.scrubbed.read.Compare(b.scrubbed.read) })
	sourceFails := false
	for _, l := range led {
		if err := cmp.Or(c.compareListing(ctx, l, listings[l], seed), c.readSome(ctx, l, &budget)); err != nil {
			if err := c.options.Folder.CheckMarker(ctx); err != nil {
				return err
			}
			// The own store works, so a source's bucket is gone. A log that is whole on disk does not need it.
			if _, refused := errors.AsType[*objstore.RefusedError](err); refused && len(c.options.Folder.Folders()) > 1 {
				l.unreadableGeneration.Store(l.partition.State().Remote.Generation)
				c.checkQueue.add(l.partition)
			}
			if state := l.partition.State(); errors.Is(err, errOrigin) && state.Remote.LocalStart > state.Start {
				sourceFails = true
				l.scrubbed.digest = 0 // so that the next scrub asks again
				c.sourceFailure.CompareAndSwap(nil, &sourceFailure{time.Now(), fmt.Errorf("%s: %w", l.partition.Name(), err)})
				c.scrubSoon.Store(true)
			}
			c.options.Logger.Debug("a partition was not scrubbed", "partition", l.partition.Name(), "error", err)
		}
	}
	if !sourceFails {
		c.sourceFailure.Store(nil)
	}
	return nil
}

type sourceFailure struct {
	since time.Time
	err   error
}

// SourceFailure returns why the last scrub could not read records that are only in the bucket of a cluster which this one
// was restored from, or nil.
func (c *Copier) SourceFailure() (since time.Time, _ error) {
	if f := c.sourceFailure.Load(); f != nil {
		return f.since, f.err
	}
	return time.Time{}, nil
}

// listing is what the store has listed for a partition, in 8 bytes for each object.
type listing struct {
	log     *model.RemoteLog // from before the listing
	objects []uint64         // the hashes of each objstore.Entry
}

// listLogs lists the folders once for all partitions.
func (c *Copier) listLogs(ctx context.Context, led []*leadership, seed maphash.Seed) (map[*leadership]*listing, error) {
	listings := make(map[*leadership]*listing, len(led))
	for _, l := range led {
		listings[l] = &listing{log: l.partition.State().Remote}
	}
	for i, folder := range c.options.Folder.Folders() {
		for e, err := range c.options.Bucket.List(ctx, folder+"/logs/") {
			if err != nil && i == 0 { // a source's store may be gone and not needed; its objects are then requested one by one
				return nil, err
			}
			name, _ := tier.ParseKey(e.Key)
			if l := listings[c.leadershipOf(c.options.Partitions.Find(name.Topic, name.Partition))]; l != nil {
				l.objects = append(l.objects, maphash.Comparable(seed, e))
			}
		}
	}
	return listings, nil
}

// compareListing reads a manifest, and requests the objects that are not listed in their size. It makes no request if
// neither the manifest nor the listing has changed since they last agreed.
func (c *Copier) compareListing(ctx context.Context, l *leadership, listed *listing, seed maphash.Seed) error {
	digest := maphash.String(seed, listed.log.Manifest)
	for _, hash := range listed.objects {
		digest += hash
	}
	if digest == l.scrubbed.digest {
		return nil
	}
	slices.Sort(listed.objects)
	agrees := true
	found, err := c.options.Bucket.Check(ctx, listed.log, tier.Check{
		From: l.partition.State().Start, To: listed.log.End, Patience: checkPatience,
		Skip: func(o tier.Object) bool {
			_, ok := slices.BinarySearch(listed.objects, maphash.Comparable(seed, objstore.Entry{Key: o.Key, Size: o.Size}))
			agrees = agrees && ok
			return ok
		},
	})
	if err == nil && agrees && len(found) == 0 {
		l.scrubbed.digest = digest
	}
	c.suspectNew(l, found)
	return err
}

// readSome downloads a partition's next objects while the budget lasts. A new leader begins at a random offset, so that
// restarts do not keep the scrub from a log's end.
func (c *Copier) readSome(ctx context.Context, l *leadership, budget *int64) error {
	state, s := l.partition.State(), &l.scrubbed
	end := state.Remote.End
	switch {
	case *budget <= 0 || end <= state.Start:
		return nil
	case s.read.IsZero() && state.Remote.Bytes > *budget:
		s.next = state.Start + rand.N(end-state.Start)
	}
	check := tier.Check{From: max(s.next, state.Start), To: end, Deep: true, Patience: checkPatience, Skip: skipAfter(budget, &end)}
	found, err := c.options.Bucket.Check(ctx, state.Remote, check)
	s.next, s.read = end, time.Now()
	if end == state.Remote.End {
		s.next = 0
	}
	c.suspectNew(l, found)
	return err
}

func (c *Copier) suspectNew(l *leadership, found []tier.Damage) {
	if len(found) > 0 && !slices.Equal(found, l.knownDamage()) {
		c.suspect(l.partition, RangesOf(found...)...)
	}
}
