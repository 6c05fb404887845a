package monthtest

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// kind is a kind of thing that the cluster keeps for clients, such as consumer groups.
//
// New things arrive all the time, are used once, and are abandoned. The first one is the regular: it is used again shortly before
// it would expire, for the whole month.
type kind struct {
	name string
	// limit is how long a thing must stay after its last use, and slack how much longer it may.
	limit, slack time.Duration
	// lifetime, if not 0, is the age at which a thing expires however much it is used. Another then becomes the regular.
	lifetime time.Duration
	// use makes a thing, or uses it again. It may change the id to one that the cluster has given.
	use func(context.Context, *thing) error
	// list returns the ids that the cluster has. The value is false if a thing has lost a part, such as a group its offsets.
	list func(context.Context) (map[string]bool, error)
	// remove is set for what never expires, in Kafka either. Its owner deletes it after the limit.
	remove func(ctx context.Context, id string) error
	// single is set if there is only the regular.
	single bool

	things  map[*thing]bool // those that have not been seen to expire
	regular *thing
	count   int
}

type thing struct {
	id         string
	number     int
	regular    bool
	born, used time.Time
	again      func(context.Context) error // if not nil, it stands in for the kind's use from the second time on
}

// useMax bounds one use or listing.
const useMax = 2 * time.Minute

// arrive makes a new thing.
func (m *month) arrive(k *kind) {
	if k.single && k.regular != nil {
		return
	}
	k.count++
	it := &thing{id: fmt.Sprintf("%s-%d", strings.ReplaceAll(k.name, " ", "-"), k.count), number: k.count, regular: k.regular == nil, born: time.Now()}
	if !m.use(k, it) {
		return
	}
	k.things[it] = true
	if it.regular {
		k.regular = it
	}
}

func (m *month) use(k *kind, it *thing) bool {
	ctx, cancel := context.WithTimeout(m.t.Context(), useMax)
	defer cancel()
	it.used = time.Now()
	var err error
	if it.again != nil {
		err = it.again(ctx)
	} else {
		err = k.use(ctx, it)
	}
	if err != nil {
		m.report(k.name+": cannot be used", fmt.Sprint(it.id, ": ", err))
	}
	return err == nil
}

// checkExpiry compares what the cluster has with what it should have, and then uses the regular if it would expire within 90 minutes.
func (m *month) checkExpiry(k *kind) {
	ctx, cancel := context.WithTimeout(m.t.Context(), useMax)
	defer cancel()
	listed, err := k.list(ctx)
	if err != nil {
		m.report(k.name+": cannot be listed", err)
		return
	}
	for it := range k.things {
		left := time.Until(it.used.Add(k.limit))
		if k.lifetime > 0 {
			left = min(left, time.Until(it.born.Add(k.lifetime)))
		}
		whole, exists := listed[it.id]
		delete(listed, it.id)
		switch {
		case left > 0 && !whole:
			m.report(k.name+": expired early", fmt.Sprint(it.id, ", with ", left, " left"))
		case left < -k.slack && exists:
			m.report(k.name+": does not expire", fmt.Sprint(it.id, ", due ", -left, " ago"))
		case left <= 0 && !exists:
			delete(k.things, it)
			if it == k.regular {
				k.regular = nil
			}
		case left <= 0 && k.remove != nil:
			if err := k.remove(ctx, it.id); err != nil {
				m.report(k.name+": cannot be deleted", err)
			}
		case left > 0 && left < 90*time.Minute && it.regular:
			m.use(k, it)
		}
	}
	for id := range listed {
		m.report(k.name+": has come back, or was never made", id)
	}
}
