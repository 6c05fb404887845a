package meta

import "maps"

// Subscriptions are the settings of all subscriptions to clients' metrics (KIP-714). They are immutable, and images
// share the pointer until one of them changes.
type Subscriptions struct{ ByName map[string]map[string]string }

// Subscriptions returns nil if there are none.
func (c Configs) Subscriptions() *Subscriptions { return c.subscriptions }

// Len is the number of subscriptions.
func (s *Subscriptions) Len() int {
	if s == nil {
		return 0
	}
	return len(s.ByName)
}

// with returns a copy in which a subscription has the given settings. One without settings does not exist.
func (s *Subscriptions) with(name string, values map[string]string) *Subscriptions {
	next := map[string]map[string]string{}
	if s != nil {
		maps.Copy(next, s.ByName)
	}
	next[name] = values
	if len(values) == 0 {
		delete(next, name)
	}
	if len(next) == 0 {
		return nil
	}
	return &Subscriptions{next}
}
