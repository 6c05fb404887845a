package schemas

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

const (
	// freeRetryPause is the time between attempts to reach this cluster's registry.
	freeRetryPause = time.Second
	// gapNote is the key of the note that says that a gap is due when the mirror ends, even if it has no lock.
	gapNote = "schemas/gap"
)

// Wants reports whether a mirror exists and follows its source's registry, if there is one. That ends with its last topic's
// promotion.
func Wants(image *meta.Image, name string) bool {
	m := image.Mirrors.ByName(name)
	return m != nil && !m.Spec.NoSchemas && (!site.AnyPromoted(m) || slices.ContainsFunc(image.Topics.OfMirror(name), func(t *meta.Topic) bool {
		return site.In(t, name, model.MirrorFollowing, model.MirrorHeld)
	}))
}

// The text of a lock is what a user is told whose write is refused. It is stored, and names the mirror and the source.
const (
	lockBegins = "mirror "
	lockText   = lockBegins + "%[1]s copies it%[2]s. Make the change at the source, or end that with chronik mirror promote %[1]s, " +
		"or with chronik mirror update %[1]s --no-schemas."
)

func fromCluster(id string) string { return fmt.Sprintf(" from cluster %.64q", id) }

// holderOf returns the mirror that a lock's text names, or "".
func holderOf(lock string) string {
	text, ok := strings.CutPrefix(lock, lockBegins)
	if name, _, found := strings.Cut(text, " copies it"); ok && found {
		return name
	}
	return ""
}

// Keeper takes and frees the lock of this cluster's registry. Its methods may be called concurrently.
type Keeper struct {
	cluster *site.Cluster
	doubt   chan struct{} // capacity 1: the lock may have outlived its mirror
	// topic is the id of the registry's topic, and only Apply uses it. changed is the index of the image that brought it.
	topic   model.TopicID
	changed atomic.Uint64
	turn    chan struct{} // capacity 1; is held across requests, so a waiter has to be able to give up
}

// NewKeeper returns a Keeper.
func NewKeeper(c *site.Cluster) *Keeper {
	return &Keeper{cluster: c, doubt: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
}

// Apply takes each image in order, before it is published. It does not block.
func (k *Keeper) Apply(image *meta.Image) {
	if t := image.Topics.ByName(meta.SchemasTopic); t != nil && t.ID != k.topic {
		k.topic = t.ID
		k.changed.Store(image.Index)
		k.wake()
	}
}

func (k *Keeper) wake() {
	select {
	case k.doubt <- struct{}{}:
	default:
	}
}

// Run frees a lock that has outlived its mirror. It runs on the controller until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for k.wake(); ; {
		select {
		case <-k.doubt:
		case <-ctx.Done():
			return
		}
		index := k.changed.Load()
		if _, err := k.cluster.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= index }); err != nil {
			return
		}
		if k.Free(ctx, true) != nil && retry.Sleep(ctx, freeRetryPause) != nil { // Free has asked for another attempt
			return
		}
	}
}

// firstPage returns the start of the registry's export, which has the lock and the highest ids.
func (k *Keeper) firstPage(ctx context.Context) (stored.Page, error) {
	return rest.Get[stored.Page](ctx, k.cluster.Registry, "/chronik/export")
}

// lock locks the registry for a mirror, unless it is locked, or the mirror no longer Wants that.
func (k *Keeper) lock(ctx context.Context, m *site.Mirror) error {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	page, err := k.firstPage(ctx)
	if err != nil || schemacopy.FollowedIn(page) != "" || !Wants(m.Image(), m.Name) {
		return err
	}
	lock := stored.Entry{Key: stored.Key{Kind: stored.KindFollowed}, Followed: fmt.Sprintf(lockText, m.Name, fromCluster(m.Meta().SourceID))}
	if err := schemacopy.Send(ctx, k.cluster.Registry, stored.Import{Entries: []stored.Entry{lock}}, false); err != nil {
		return err
	}
	m.Logger.InfoContext(ctx, "The schema registry follows a mirror's source, and refuses writes")
	return nil
}

// Free unlocks the registry if its mirror no longer Wants it. With gap, the source may have given ids that were not copied.
// It also leaves the gap that a failover has noted. After a failure, Run goes on trying.
func (k *Keeper) Free(ctx context.Context, gap bool) (err error) {
	defer func() {
		if err != nil {
			k.wake()
			err = fmt.Errorf("the schema registry may still refuse writes, until the controller reaches it: %w", err)
		}
	}()
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var page stored.Page
	t := k.cluster.Image().Topics.ByName(meta.SchemasTopic)
	switch {
	case t == nil && k.cluster.Image().Mirrors.Len() == 0, t != nil && !t.HoldsSchemas():
		return nil
	case t != nil:
		if page, err = k.firstPage(ctx); err != nil {
			return err
		}
	}
	// A new controller may not have published all that its predecessor has committed.
	image, err := k.cluster.Newest(ctx)
	lock := schemacopy.FollowedIn(page)
	holder := holderOf(lock)
	if err != nil || lock != "" && (holder == "" || Wants(image, holder)) {
		return err
	}
	var due []string
	for _, m := range image.Mirrors.All() {
		if m.Notes[gapNote] != "" && !Wants(image, m.Name) {
			due = append(due, m.Name)
		}
	}
	var entries []stored.Entry
	if gap = gap && holder != "" || len(due) > 0; gap {
		entries = afterGap(page)
	}
	if holder != "" { // last, for any prefix may be kept
		entries = append(entries, stored.Entry{Key: stored.Key{Kind: stored.KindFollowed}, Removed: true})
	}
	if len(entries) == 0 {
		return nil
	}
	switch err := schemacopy.Send(ctx, k.cluster.Registry, stored.Import{Entries: entries, Follow: holder != ""}, false); {
	case err != nil && t == nil: // its topic cannot be created now, which must not fail the job of those who have no use for it
		k.wake()
		return retry.Sleep(ctx, freeRetryPause)
	case err != nil:
		return err
	case holder != "":
		k.cluster.Logger.InfoContext(ctx, "The schema registry takes writes again", "mirror", holder, "gap_in_ids", gap)
	}
	for _, name := range due {
		if _, err := k.cluster.Submit(ctx, controller.NoteMirror{Mirror: name, Notes: map[string]string{gapNote: ""}}); err != nil {
			return err
		}
	}
	return nil
}

// afterGap returns the entries that make the default context, and the others of a first page, skip ids.
func afterGap(page stored.Page) []stored.Entry {
	entries := []stored.Entry{{Key: stored.Key{Kind: stored.KindHighestID}, HighestID: schemacopy.AfterGap(0)}}
	for _, e := range page.Entries {
		if e.Kind == stored.KindHighestID && len(entries) < stored.PageEntriesMax-1 {
			e.HighestID = schemacopy.AfterGap(e.HighestID)
			entries = append(entries, e)
		}
	}
	return entries
}
