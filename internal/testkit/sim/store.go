package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// storeTimeout is the deadline of a call, and storeLateMax how long after it the call may still take effect.
	storeTimeout = time.Second
	storeLateMax = 3 * time.Second
)

// store is the object store. Its objects are values, and are not encoded.
type store struct {
	c       *cluster
	objects map[string]*object
	// listed is what a stale listing shows.
	listed    []*object
	made      int // keys
	downUntil time.Duration
}

// object is a data object, a manifest or a restore point. It never changes.
type object struct {
	key    string
	origin rules.LogObject // what the key of a data object or a manifest says
	// A data object has the batches of [start, End).
	model.RemoteObject
	start   model.Offset
	batches []record.Batch
	// parts has the data objects of a manifest, oldest first.
	parts []*object
	point *restorePoint
}

// works draws whether a call succeeds.
func (s *store) works() bool {
	c := s.c
	return c.healing || c.w.now < c.plan.warmUp || c.w.now >= s.downUntil && !c.w.chance(c.plan.tiered.storeFails)
}

// call runs apply at the store, and then tells the process whether the call has succeeded. One that fails may have taken
// effect, or take it later, even after the process has died.
func (s *store) call(p *process, apply func(), done func(ok bool)) {
	w := s.c.w
	takes := w.skewed(time.Millisecond, s.c.plan.tiered.storeDelayMax)
	if s.c.healing {
		takes = min(takes, 10*time.Millisecond)
	}
	ok := s.works()
	if !ok {
		s.c.stats.FailedCalls++
	}
	switch {
	case ok, w.chance(0.25):
		w.after(w.between(0, takes), apply)
	case w.chance(0.3):
		w.after(w.between(takes, storeLateMax), apply)
	case w.chance(0.5):
		takes = storeTimeout
	}
	w.schedule(takes, p, func() {
		p.crashPoint()
		if !p.dead {
			done(ok)
		}
	})
}

// put writes objects one after another, until one fails.
func (s *store) put(p *process, objects []*object, done func(ok bool)) {
	if len(objects) == 0 {
		done(true)
		return
	}
	s.call(p, func() { s.objects[objects[0].key] = objects[0] }, func(ok bool) {
		if !ok {
			done(false)
			return
		}
		s.put(p, objects[1:], done)
	})
}

// get reads an object, and passes nil if that fails or it does not exist.
func (s *store) get(p *process, key string, done func(*object)) {
	var found *object
	s.call(p, func() { found = s.objects[key] }, func(ok bool) {
		if !ok {
			found = nil
		}
		done(found)
	})
}

// list passes all objects unless it fails. During the fault phase they may be those of an earlier listing.
func (s *store) list(p *process, done func([]*object)) {
	var found []*object
	s.call(p, func() {
		if s.works() {
			s.listed = s.all()
		}
		found = s.listed
	}, func(ok bool) {
		if ok {
			done(found)
		}
	})
}

func (s *store) all() []*object {
	return slices.SortedFunc(maps.Values(s.objects), func(a, b *object) int { return strings.Compare(a.key, b.key) })
}

func (s *store) remove(p *process, objects []*object) {
	s.call(p, func() {
		for _, o := range objects {
			if s.objects[o.key] != nil {
				delete(s.objects, o.key)
				s.c.stats.Swept++
			}
		}
		s.c.checkers.Tiers.checkNeeded(s.c.checkers)
	}, func(bool) {})
}

// newKey returns a key that was never used.
func (s *store) newKey(prefix string) string {
	s.made++
	return fmt.Sprint(prefix, "-", s.made)
}

// partsOf returns the data objects of a remote log at once, or nil if its manifest does not exist.
func (s *store) partsOf(remote *model.RemoteLog) []*object {
	if manifest := s.objects[remote.Manifest]; manifest != nil {
		return manifest.parts
	}
	return nil
}

func (c *cluster) takeStoreDown() {
	c.store.downUntil = c.w.now + c.w.skewed(500*time.Millisecond, 10*time.Second)
	c.w.note(-1, "the store is down")
}
