package share

import (
	"container/list"

	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
)

const (
	// idleSpansMax bounds the idle windows of a node, to about 20 MiB. Each counts as its spans plus idleWindowSpans.
	idleSpansMax    = 250_000
	idleWindowSpans = 20
)

// idleWindows keeps the windows that have retries and no session. Due times are not stored, so loading the state again
// would start every wait anew: a deployment would delay records, and consumers that run only briefly would never get
// them. When there is no room the oldest windows are forgotten, which makes their retries late but not early.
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

// put keeps a window, which nobody changes until it is taken.
func (idle *idleWindows) put(key idleKey, w *inflight.Window) {
	if idle.byKey == nil {
		idle.byKey = make(map[idleKey]*list.Element)
	}
	idle.take(key)
	idle.byKey[key] = idle.order.PushBack(idleWindow{key, w})
	idle.spans += w.Spans() + idleWindowSpans
	for idle.spans > idleSpansMax {
		oldest, _ := idle.order.Front().Value.(idleWindow)
		idle.take(oldest.key)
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
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.idle.put(idleKey{sp.group.id, sp.key}, sp.window)
}

func (m *Manager) takeIdle(sp *sharePartition) *inflight.Window {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.idle.take(idleKey{sp.group.id, sp.key})
}
