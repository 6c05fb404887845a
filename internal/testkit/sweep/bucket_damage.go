package sweep

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// wholeBucket is the target that stands for all objects.
const wholeBucket = "all"

// objectTargets returns the bucket's keys by target. A kind of object is a key without its numbers, such as "plain.root"
// or "points/#". A target is the first, the middle, the last or all objects of a kind, as in "plain.data,last".
func (t *trial) objectTargets() map[string][]string {
	keys := t.store.Keys()
	slices.SortStableFunc(keys, func(a, b string) int {
		first, _ := tier.ParseKey(a)
		second, _ := tier.ParseKey(b)
		return cmp.Compare(first.Generation, second.Generation)
	})
	numbers := regexp.MustCompile(`[0-9a-f-]{8,}.*`)
	kinds := map[string][]string{}
	for _, key := range keys {
		_, below, _ := strings.Cut(key, "/")
		kind := numbers.ReplaceAllString(below, "#")
		if name, ok := tier.ParseKey(key); ok {
			kind = t.processes[0].Broker.Image().Topics.ByID(name.Topic).Name + path.Ext(key)
		}
		kinds[kind] = append(kinds[kind], key)
	}
	targets := map[string][]string{wholeBucket: keys}
	for kind, keys := range kinds {
		targets[kind+",all"] = keys
		for place, i := range map[string]int{"first": 0, "middle": len(keys) / 2, "last": len(keys) - 1} {
			if len(keys) > 1 {
				targets[kind+","+place] = keys[i : i+1]
			}
		}
	}
	return targets
}

// objectOf returns an object's content, and nothing if the object is missing.
func objectOf(store *memstore.Store, key string) []byte {
	content, _ := store.GetAll(context.Background(), key, math.MaxInt32)
	return bytes.Clone(content)
}

// applyToObject damages an object at a place that the seed chooses. Outdated gives it what the older bucket has under
// the same key or, since most objects never change, what that bucket's last object of the same kind has.
func (d Damage) applyToObject(store, older *memstore.Store, key string, seed uint64) error {
	content := objectOf(store, key)
	at := seed / 8 % uint64(max(len(content), 1))
	switch {
	case d == Missing:
		return store.Delete(context.Background(), []string{key})
	case d == Empty, len(content) == 0:
		content = nil
	case d == Shortened:
		content = content[:at]
	case d == Flipped:
		content[at] ^= 1 << (seed % 8)
	case strings.Count(key, "/") == 1: // the only object of its kind
		content = objectOf(older, key)
	default:
		for _, other := range slices.Backward(older.Keys()) {
			if other != key && path.Dir(other) == path.Dir(key) && path.Ext(other) == path.Ext(key) {
				content = objectOf(older, other)
				break
			}
		}
	}
	return store.Put(context.Background(), key, content)
}
