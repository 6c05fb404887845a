package verify

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// shard is the part of a partition's keys that one pass over its logs compares: those with a hash from First to Last.
type shard struct {
	// Seed is random, so that nobody can choose keys with equal hashes, and a collision does not recur in the next run.
	Seed        uint64
	First, Last uint64
}

func allKeys(seed uint64) shard { return shard{Seed: seed, Last: math.MaxUint64} }

func (s shard) hash(key []byte) uint64 {
	var buffer [128]byte
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(buffer[:0], s.Seed), key...))
	return binary.BigEndian.Uint64(sum[:])
}

func (s shard) has(hash uint64) bool { return s.First <= hash && hash <= s.Last }

// keyEvent is a record of a compacted topic that consumers see in one log or in both.
type keyEvent struct {
	Hash      uint64
	Offset    model.Offset
	In        [2]bool
	Tombstone bool
}

// suspect is a record that seems to be its key's last value in one log, but not in the other.
type suspect struct {
	Side   int
	Offset model.Offset
}

// keyTable has, for each key of a shard that has a value, the offset of that value in both logs, or model.NoOffset.
type keyTable struct {
	shard
	last map[uint64][2]model.Offset
}

// apply adds events, which are in the order of their offsets. It halves the shard until at most limit keys are left.
func (t *keyTable) apply(events []keyEvent, limit int) {
	none := [2]model.Offset{model.NoOffset, model.NoOffset}
	if t.last == nil {
		t.last = make(map[uint64][2]model.Offset)
	}
	for _, e := range events {
		if !t.has(e.Hash) {
			continue
		}
		offsets, known := t.last[e.Hash]
		if !known {
			offsets = none
		}
		for side, in := range e.In {
			if in && e.Tombstone {
				offsets[side] = model.NoOffset
			} else if in {
				offsets[side] = e.Offset
			}
		}
		t.last[e.Hash] = offsets
		if offsets == none {
			delete(t.last, e.Hash)
		}
		for len(t.last) > limit {
			t.Last -= (t.Last-t.First)/2 + 1
			maps.DeleteFunc(t.last, func(hash uint64, _ [2]model.Offset) bool { return !t.has(hash) })
		}
	}
}

// keepUnequal drops the keys whose last value is the same record in both logs.
func (t *keyTable) keepUnequal() {
	maps.DeleteFunc(t.last, func(_ uint64, offsets [2]model.Offset) bool { return offsets[here] == offsets[atSource] })
}

// forget drops the keys of events.
func (t *keyTable) forget(events []keyEvent) {
	for _, e := range events {
		delete(t.last, e.Hash)
	}
}

// takeSuspects empties the table, and returns its records in the order of their offsets.
func (t *keyTable) takeSuspects() (all []suspect) {
	for _, offsets := range t.last {
		for side, offset := range offsets {
			if offset != model.NoOffset {
				all = append(all, suspect{side, offset})
			}
		}
	}
	t.last = nil
	slices.SortFunc(all, func(a, b suspect) int { return cmp.Compare(a.Offset, b.Offset) })
	return all
}

// nextShard moves on to the following shard, of the same size. It returns false after the last one.
func (t *keyTable) nextShard() bool {
	t.last = nil
	if t.Last == math.MaxUint64 {
		return false
	}
	t.First, t.Last = t.Last+1, t.Last+1+min(t.Last-t.First, math.MaxUint64-t.Last-1)
	return true
}
