package registry

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

// TestInvariants checks those of the package's documentation after every record of a random history, and that a new leader,
// an import and a Fold arrive at the same state.
func TestInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := start(t)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			before, written := h.dump(), len(h.records())
			if err := randomWrite(t, h); err != nil {
				if _, refusal := errors.AsType[*rest.Error](err); !refusal {
					t.Fatal(err)
				}
				h.same(len(h.records()), written)
			}
			if len(h.records()) == written {
				h.same(h.dump(), before)
			}
		}

		log, s := h.records(), newState("", BytesMax)
		given := make(map[contextID]*content) // all that there have ever been
		var fold stored.Fold
		for end, r := range log {
			highest := maps.Clone(s.highest)
			require.NoError(t, s.Replay(r))
			require.NoError(t, fold.Add(r.Key, r.Value))
			checkIndexes(h, s)
			for id, c := range s.byID {
				if first := given[id]; first != nil && first != c || first == nil && id.id <= highest[id.context] {
					t.Fatalf("%v is given twice", id)
				}
				given[id] = c
			}
			for target := range s.referrers {
				if s.version(target) == nil {
					t.Fatalf("%v is referred to, and is gone", target)
				}
			}
			h.same(dump(replay(h, compacted(log[:end+1], end+1, end+1))), dump(s))
		}
		end := rapid.IntRange(0, len(log)).Draw(t, "compacted")
		h.same(dump(replay(h, compacted(log, end, rapid.IntRange(0, end).Draw(t, "without tombstones")))), h.dump())
		h.runtime.Inspect(func(s *state) { checkIndexes(h, s) })

		entries, other := h.export(), start(t)
		h.same(fold.Entries(), entries)
		for _, e := range entries {
			if e.Schema != nil {
				for _, r := range e.Schema.References {
					ok(other.Version(other.ctx, stored.Qualify(e.Subject, r.Subject), r.Version, true, nil))
				}
			}
			ok(other.load(false, e))
		}
		h.same(other.export(), entries)
		h.same(ok(h.load(false, entries...)).Changed, 0)
	})
}

func randomWrite(t *rapid.T, h *harness) error {
	subjects := rapid.SampledFrom([]string{"a", "b", ":.c:a"})
	subject, number, permanent := subjects.Draw(t, "subject"), rapid.Int32Range(1, 3).Draw(t, "version"), rapid.Bool().Draw(t, "permanent")
	name := rapid.SampledFrom([]string{"R", "S"})
	switch rapid.IntRange(0, 11).Draw(t, "write") {
	case 0:
		return h.SetConfig(h.ctx, rapid.SampledFrom([]string{"", subject}).Draw(t, "scope"), stored.Config{Level: stored.None})
	case 1:
		return errorOf(h.DeleteSubject(h.ctx, subject, permanent))
	case 2, 3:
		return errorOf(h.DeleteVersion(h.ctx, subject, number, permanent))
	case 4, 5:
		return h.try(subject, referring(fmt.Sprint("T", number), name.Draw(t, "type"), subjects.Draw(t, "target"), number))
	case 6:
		h.reload()
		return nil
	case 7: // whatever a dry run has tried, it leaves nothing
		entries := []stored.Entry{at(avro("New"), subject, 9, 99), at(avro("New"), ":.d:a", 1, 1), at(avro("R"), subject, number, number)}
		return errorOf(h.Import(h.ctx, stored.Import{Entries: entries}, true))
	case 8:
		return h.try(subject, withMetadata(avro(name.Draw(t, "name")), fmt.Sprintf(`"n":"%d"`, number)))
	}
	return h.try(subject, avro(name.Draw(t, "name"), fmt.Sprint("f", number)))
}

// compacted returns a log whose first end records are compacted, and whose first tombstonesEnd have no tombstones.
func compacted(log []coordinator.Record, end, tombstonesEnd int) (left []coordinator.Record) {
	last := make(map[string]int)
	for i, r := range log[:end] {
		last[string(r.Key)] = i
	}
	for i, r := range log {
		if i >= end || last[string(r.Key)] == i && (r.Value != nil || i >= tombstonesEnd) {
			left = append(left, r)
		}
	}
	return left
}

func replay(h *harness, log []coordinator.Record) *state {
	s := newState("", BytesMax)
	for _, r := range log {
		require.NoError(h.t, s.Replay(r))
	}
	return s
}

func (h *harness) dump() (all []any) {
	h.runtime.Inspect(func(s *state) { all = dump(s) })
	return all
}

// dump returns a copy of all that a state means.
func dump(s *state) []any {
	versions := make(map[stored.Key]rest.Schema)
	for _, sub := range s.subjects {
		for _, v := range sub.versions {
			versions[v.key()] = v.schema()
		}
	}
	return []any{versions, maps.Clone(s.settings), maps.Clone(s.highest), maps.Clone(s.contexts), s.versions, s.shares.totalBytes()}
}

// checkIndexes checks that the indexes hold exactly what the subjects have.
func checkIndexes(h *harness, s *state) {
	uses, guids, references := s.versions, 0, 0
	for _, c := range s.byID {
		h.same(len(c.users) > 0 && c.id <= s.highest[c.context], true)
		for _, guid := range c.guids {
			h.same(slices.Contains(s.byGUID[guid], c), true)
			guids++
		}
		for _, v := range c.users {
			h.same(s.version(v.key()) == v && v.content == c, true)
			uses--
		}
		for _, r := range c.references {
			h.same(slices.Contains(s.referrers[stored.Target(c.users[0].subject, r)], c), true)
			references++
		}
	}
	for _, list := range s.byGUID {
		guids -= len(list)
	}
	for _, list := range s.referrers {
		references -= len(list)
	}
	h.same([]int{uses, guids, references}, []int{0, 0, 0})
}
