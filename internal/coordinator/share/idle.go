package share

import (
	"container/list"

	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

const (
	// idleSpansMax bounds the idle windows of a node, to about 20 MiB. Each counts as its spans plus idleWindowSpans.
	idleSpansMax    = 250_000
	idleWindowSpans = 20
	idleSpansFreed  = idleSpansMax / 50
)

// idleWindows keeps the windows that have retries and no session. Due times are not stored, so loading the state again
// would start every wait anew: a deployment would delay records, and consumers that run only briefly would never get
// them. When there is no room the oldest windows of the tenant that has the most are forgotten, which makes their retries
// late but not early.
type idleWindows struct {
	byKey map[idleKey]*list.Element
	order list.List // of idleWindow, the oldest first
	spans int
}

type idleKey struct {
	group string
	sharestate.Key
}

type idleWindow struct {
	key    idleKey
	window *inflight.Window
}

// put keeps a window, which nobody changes until it is taken. acls say whose the groups are.
func (idle *idleWindows) put(key idleKey, w *inflight.Window, acls acl.Set) {
	if idle.byKey == nil {
		idle.byKey = make(map[idleKey]*list.Element)
	}
	idle.take(key)
	idle.byKey[key] = idle.order.PushBack(idleWindow{key, w})
	idle.spans += w.Spans() + idleWindowSpans
	if idle.spans > idleSpansMax {
		idle.trim(acls.Tenants(acl.Group, acl.Read))
	}
}

// trim frees a little more than it must, so that it seldom has to sort.
func (idle *idleWindows) trim(tenantOf func(group string) string) {
	all := make([]idleWindow, 0, idle.order.Len())
	for element := idle.order.Front(); element != nil; element = element.Next() {
		kept, _ := element.Value.(idleWindow)
		all = append(all, kept)
	}
	byTenant := func(w idleWindow) (string, int) { return tenantOf(w.key.group), w.window.Spans() + idleWindowSpans }
	for _, w := range quota.Evict(all, idle.spans-idleSpansMax+idleSpansFreed, byTenant) {
		idle.take(w.key)
	}
}

// take removes a window and returns it, or nil if there is none.
func (idle *idleWindows) take(key idleKey) *inflight.Window {
	element := idle.byKey[key]
	if element == nil {
		return nil
	}
	delete(idle.byKey, key)
	kept, _ := idle.order.Remove(element).(idleWindow)
	idle.spans -= kept.window.Spans() + idleWindowSpans
	return kept.window
}

func (m *Manager) keepIdle(sp *sharePartition) {
	acls := m.options.Image().ACLs
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.idle.put(idleKey{sp.group.id, sp.key}, sp.window, acls)
}

func (m *Manager) takeIdle(sp *sharePartition) *inflight.Window {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.idle.take(idleKey{sp.group.id, sp.key})
}
