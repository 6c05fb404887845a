package serde

import (
	"cmp"
	"sync"
)

// Cache is a map whose values' weights are bounded. When it is full, it drops entries at random: that needs no write
// when an entry is read. The zero value is empty, and may be used concurrently.
type Cache[K comparable, V any] struct {
	// WeightMax replaces CacheWeightMax, unless it is 0.
	WeightMax int

	mu      sync.RWMutex
	entries map[K]weighted[V]
	weight  int
}

type weighted[V any] struct {
	value  V
	weight int
}

const (
	// CacheWeightMax bounds the bytes of text that a Cache's entries stand for. Parsed, they take some tens of times that.
	CacheWeightMax = 8 << 20
	// entryWeight is added to each entry's weight, and so bounds their number.
	entryWeight = 256
)

// Get returns the value of a key.
func (c *Cache[K, V]) Get(key K) (value V, found bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e, found := c.entries[key]
	return e.value, found
}

// Put sets the value of a key. Its weight is the length of the schema that it holds.
func (c *Cache[K, V]) Put(key K, value V, weight int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = make(map[K]weighted[V])
	}
	weight += entryWeight
	c.weight += weight - c.entries[key].weight
	delete(c.entries, key)
	for other, e := range c.entries {
		if c.weight <= cmp.Or(c.WeightMax, CacheWeightMax) {
			break
		}
		c.weight -= e.weight
		delete(c.entries, other)
	}
	c.entries[key] = weighted[V]{value, weight}
}
