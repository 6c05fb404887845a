package schemas

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// releaseRetryPause is the time between attempts to reach this cluster's registry.
const releaseRetryPause = time.Second

// ShouldFollow reports whether the named mirror exists and should copy its source's schemas. That ends with
// --no-schemas, or when the mirror's last topic is promoted.
func ShouldFollow(image *meta.Image, name string) bool {
	m := image.Mirrors.ByName(name)
	if m == nil || m.Spec.NoSchemas {
		return false
	}
	unpromoted := func(t *meta.Topic) bool { return site.In(t, name, model.MirrorFollowing, model.MirrorHeld) }
	return !m.AnyPromoted() || slices.ContainsFunc(image.Topics.OfMirror(name), unpromoted)
}

const lockPrefix = "mirror "

// lockText returns the lock's value, which is the message for users whose writes are rejected. It is stored, and parsed for
// the mirror's name and the source's cluster id, so its form must not change.
func lockText(mirror, sourceID string) string {
	return fmt.Sprintf("%s%s copies it%s. Make the change at the source, or end that with %s, or with %s.", lockPrefix, mirror,
		fromCluster(sourceID), printable.Command("chronik mirror promote %s", mirror), withoutSchemas(mirror))
}

// withoutSchemas returns the command after which a mirror copies no schemas.
func withoutSchemas(mirror string) string {
	return printable.Command("chronik mirror update %s --no-schemas", mirror)
}

// fromCluster returns the part of a lock's text that names the source cluster.
func fromCluster(id string) string { return fmt.Sprintf(" from cluster %.64q", id) }

// holderOf returns the mirror that a lock's text names, or "".
func holderOf(lock string) string {
	text, ok := strings.CutPrefix(lock, lockPrefix)
	if name, _, found := strings.Cut(text, " copies it"); ok && found {
		return name
	}
	return ""
}

// RegistryLock takes and releases the lock that makes this cluster's schema registry read-only. Its methods may be
// called concurrently.
type RegistryLock struct {
	cluster *site.Cluster
	// recheck tells Run that the lock may have outlived its mirror. Its capacity is 1.
	recheck chan struct{}
	// topicID is the id of the registry's topic. Only Apply uses it.
	topicID model.TopicID
	// topicIndex is the index of the metadata image in which topicID first appeared.
	topicIndex atomic.Uint64
	// mutex serializes acquire and Release. It is held across requests, so its waiters can be cancelled.
	mutex *semaphore.Weighted
	// releases counts the attempts to unlock the registry. It changes only under mutex.
	releases atomic.Uint64
}

// errReleased ends a round during which the registry was unlocked.
var errReleased = errors.New("the registry was unlocked meanwhile")

// NewRegistryLock returns the RegistryLock for a cluster's registry.
func NewRegistryLock(c *site.Cluster) *RegistryLock {
	return &RegistryLock{cluster: c, recheck: make(chan struct{}, 1), mutex: semaphore.NewWeighted(1)}
}

// Apply wakes Run if the registry's topic is new, since a restored topic may contain a stale lock. It must be called
// with each metadata image in order, before the image is published. It does not block.
func (l *RegistryLock) Apply(image *meta.Image) {
	if t := image.Topics.ByName(meta.SchemasTopic); t != nil && t.ID != l.topicID {
		l.topicID = t.ID
		l.topicIndex.Store(image.Index)
		l.wake()
	}
}

func (l *RegistryLock) wake() {
	select {
	case l.recheck <- struct{}{}:
	default:
	}
}

// Run releases any lock that has outlived its mirror. It runs on the active controller until ctx ends.
func (l *RegistryLock) Run(ctx context.Context) {
	for l.wake(); ; {
		select {
		case <-l.recheck:
		case <-ctx.Done():
			return
		}
		index := l.topicIndex.Load()
		if _, err := l.cluster.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= index }); err != nil {
			return
		}
		if l.Release(ctx) != nil && retry.Sleep(ctx, releaseRetryPause) != nil { // a failed Release signals recheck
			return
		}
	}
}

// firstPage returns the start of the registry's export, which has the lock and the highest ids.
func (l *RegistryLock) firstPage(ctx context.Context) (stored.Page, error) {
	return rest.Get[stored.Page](ctx, l.cluster.Registry, "/chronik/export")
}

// unlessReleased calls do under the mutex. It returns errReleased instead if releases is no longer since.
//
// A round changes the notes only in this way. Otherwise a slow round could see the registry that a drill has unlocked, take
// the drill's schemas for this cluster's own, and overwrite the notes by which the drill's end removes them.
func (l *RegistryLock) unlessReleased(ctx context.Context, since uint64, do func() error) error {
	if err := l.mutex.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.mutex.Release(1)
	if l.releases.Load() != since {
		return errReleased
	}
	return do()
}

// acquire stores notes, and locks the registry for a mirror. It does neither if the registry is locked, or ShouldFollow is
// false. The caller holds the mutex.
func (l *RegistryLock) acquire(ctx context.Context, m *site.Mirror, notes []note.Change) error {
	page, err := l.firstPage(ctx)
	if err != nil || schemacopy.FollowedIn(page) != "" || !ShouldFollow(m.Image(), m.Name) {
		return err
	}
	if err := m.Note(ctx, notes...); err != nil {
		return err
	}
	lock := stored.Entry{
		Kind: stored.KindFollowed, Followed: lockText(m.Name, m.Meta().SourceID),
	}
	if err := schemacopy.Send(ctx, l.cluster.Registry, stored.Import{Entries: []stored.Entry{lock}}, false); err != nil {
		return err
	}
	m.Logger.InfoContext(ctx, "The schema registry follows a mirror's source, and refuses writes")
	return nil
}

// Release unlocks the registry if ShouldFollow is false for the mirror that holds the lock. Unlocking also leaves an id
// gap. Release writes a gap that a failover has asked for too, even if there was no lock. After a failure, Run keeps
// trying.
func (l *RegistryLock) Release(ctx context.Context) (err error) {
	defer func() {
		if err != nil {
			l.wake()
			err = fmt.Errorf("the schema registry may still refuse writes, until the controller reaches it: %w", err)
		}
	}()
	if err := l.mutex.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.mutex.Release(1)
	var page stored.Page
	t := l.cluster.Image().Topics.ByName(meta.SchemasTopic)
	switch {
	case t == nil && l.cluster.Image().Mirrors.Len() == 0, t != nil && !t.HoldsSchemas():
		return nil
	case t != nil:
		if page, err = l.firstPage(ctx); err != nil {
			return err
		}
	}
	// A new controller may not have published all that its predecessor has committed.
	image, err := l.cluster.Newest(ctx)
	lock := schemacopy.FollowedIn(page)
	holder := holderOf(lock)
	if err != nil {
		return err
	}
	unknownHolder := lock != "" && holder == ""
	stillNeeded := holder != "" && ShouldFollow(image, holder)
	if unknownHolder || stillNeeded {
		return nil
	}
	var mirrorsNeedingGap []string
	for _, m := range image.Mirrors.All() {
		if note.SchemaIDGap.Of(m) && !ShouldFollow(image, m.Name) {
			mirrorsNeedingGap = append(mirrorsNeedingGap, m.Name)
		}
	}
	var entries []stored.Entry
	if holder != "" || len(mirrorsNeedingGap) > 0 {
		entries = gapEntries(page)
	}
	if holder != "" { // the unlock comes after the gap, since a failed import may apply only its first entries
		entries = append(entries, stored.Entry{Kind: stored.KindFollowed, Removed: true})
	}
	if len(entries) == 0 {
		return nil
	}
	l.releases.Add(1)
	switch err := schemacopy.Send(ctx, l.cluster.Registry, stored.Import{Entries: entries, Follow: holder != ""}, false); {
	case err != nil && t == nil:
		// The registry's topic cannot be created now. That must not fail the job in a cluster that uses no schemas.
		l.wake()
		return retry.Sleep(ctx, releaseRetryPause)
	case err != nil:
		return err
	case holder != "":
		l.cluster.Logger.InfoContext(ctx, "The schema registry takes writes again", "mirror", holder)
	}
	for _, name := range mirrorsNeedingGap {
		if _, err := l.cluster.Submit(ctx, controller.NoteMirror{Mirror: name, Notes: []note.Change{note.SchemaIDGap.Remove()}}); err != nil {
			return err
		}
	}
	return nil
}

// gapEntries returns the entries that raise the highest schema id by the id gap, in the default context and in each
// context that the export's first page lists.
func gapEntries(page stored.Page) []stored.Entry {
	entries := []stored.Entry{{Kind: stored.KindHighestID, HighestID: schemacopy.AfterGap(0)}}
	for _, e := range page.Entries {
		if e.Kind == stored.KindHighestID && len(entries) < stored.PageEntriesMax-1 {
			e.HighestID = schemacopy.AfterGap(e.HighestID)
			entries = append(entries, e)
		}
	}
	return entries
}
