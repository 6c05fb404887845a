package registry

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

func TestAnImportedSchemaIsFoundByItsParsedForm(t *testing.T) {
	h := start(t)
	foreign := spaced(avro("R", "x"))
	foreign.Metadata = []byte(`{"sensitive": [], "properties": {"b": "2", "a": "1"}}`)
	ok(h.load(false, at(foreign, "a", 3, 9), at(rest.Schema{Text: "not Avro"}, "b", 1, 10)))
	h.reload()
	h.same(ok(h.Lookup(h.ctx, "a", withMetadata(avro("R", "x"), `"a":"1","b":"2"`), false, false)).Text, foreign.Text)
	h.wantRegistered("a", avro("R", "x"), 9, 3)
	ok(h.DeleteSubject(h.ctx, "a", false))
	h.wantRegistered("a", withMetadata(avro("R", "x"), `"a":"1","b":"2"`), 9, 4)
	h.wantRegistered("b", rest.Schema{Text: "not Avro"}, 10, 1)
	h.refused(h.try("b", avro("R")), rest.Incompatible)
}

func TestAnImportIsWholeAndIdempotent(t *testing.T) {
	h := start(t)
	entries := []stored.Entry{at(avro("R"), "a", 1, 5), at(avro("R"), "b", 1, 5), {Key: modeKey(""), Mode: stored.ReadOnly}}
	h.same(ok(h.Import(h.ctx, stored.Import{Entries: entries}, true)), stored.Imported{Changed: 3})
	for code, bad := range map[int][]stored.Entry{
		rest.NotPermitted:   {at(avro("S"), "c", 1, 5), at(avro("R"), "a", 1, 6), {Key: versionKey("a", 1), Removed: true}},
		rest.InvalidSchema:  {at(avro("S"), "c", 0, 7), at(withMetadata(avro("S"), "["), "c", 1, 7), {Key: highestKey("."), Removed: true}, {}},
		rest.InvalidSubject: {at(avro("S"), "", 1, 7)},
	} {
		for _, e := range bad {
			h.refused(errorOf(h.load(false, append(entries[:3:3], e)...)), code)
		}
	}
	h.same(len(h.export()), 0)
	h.same(ok(h.load(false, entries...)), stored.Imported{Changed: 3})
	h.same(ok(h.load(false, entries...)), stored.Imported{Unchanged: 3})
}

func TestAReferenceThatLeadsNowhereKeepsItsPlace(t *testing.T) {
	h := start(t)
	ok(h.load(false, at(referring("T", "L", "leaf", 1), "top", 1, 1), at(referring("C", "C", "cycle", 1), "cycle", 1, 2)))
	h.wantRegistered("leaf", avro("L"), 3, 2)
	h.refused(errorOf(h.ByID(h.ctx, 2, "", only("leaf"))), rest.Forbidden)
	h.same(len(h.export()), 4)
	h.purge("cycle")
}

func TestAFollowedContextTakesOnlyTheSourcesChanges(t *testing.T) {
	h := start(t)
	followed := stored.Entry{Kind: stored.KindFollowed, Subject: ":.c:", Followed: "promote the mirror m first."}
	h.refused(errorOf(h.load(true, at(avro("R"), ":.c:a", 1, 1))), rest.NotPermitted)
	ok(h.load(true, followed, at(avro("R"), ":.c:a", 1, 1), at(avro("S"), ":.c:b", 1, 2)))
	h.same(ok(h.Export(h.ctx, "", "", nil)).Followed, []stored.Entry{followed})
	h.wantRegistered(":.c:a", avro("R"), 1, 1)
	h.register("a", avro("R"))
	for _, err := range []error{
		h.try(":.c:a", avro("R", "x")), errorOf(h.DeleteSubject(h.ctx, ":.c:a", false)), h.SetMode(h.ctx, ":.c:a", stored.Importing, true),
		h.SetConfig(h.ctx, ":.c:", stored.Config{}), errorOf(h.load(false, at(avro("T"), ":.c:c", 1, 3))),
	} {
		h.refused(err, rest.NotPermitted)
		h.same(strings.HasSuffix(err.Error(), followed.Followed), true)
	}
	h.refused(errorOf(h.load(true, at(avro("T"), ":.c:c", 1, 1))), rest.NotPermitted)
	ok(h.load(true, stored.Entry{Key: versionKey(":.c:b", 1), Removed: true}, at(avro("T"), ":.c:a", 1, 1)))
	h.same(ok(h.ByID(h.ctx, 1, ":.c:", nil)).Text, avro("T").Text)
	ok(h.load(true, stored.Entry{Key: highestKey(".c"), HighestID: 100}, stored.Entry{Key: followed.Key, Removed: true}))
	h.wantRegistered(":.c:b", avro("S"), 101, 1)
}

func TestAnExportHasPagesAndARevision(t *testing.T) {
	h := start(t)
	want := []stored.Key{highestKey(".")}
	var entries []stored.Entry
	for i := range int32(2*stored.PageEntriesMax + 100) {
		entries = append(entries, at(avro("L"), fmt.Sprintf("s%04d", i), 1, 1))
		want = append(want, entries[i].Key)
	}
	entries = append(entries, at(referring("T", "L", "s0007", 1), "a", 1, 2))
	for page := range slices.Chunk(entries, stored.PageEntriesMax) {
		ok(h.load(false, page...))
	}
	h.configure("a", stored.Config{Level: stored.None})
	var got []stored.Key
	for _, e := range h.export() {
		got = append(got, e.Key)
	}
	h.same(got, append(want, versionKey("a", 1), configKey("a")))

	// What is removed between two pages is left out, and what stays is not.
	first := ok(h.Export(h.ctx, "", "", nil))
	next := want[len(first.Entries):]
	h.purge(next[0].Subject)
	for range 2 {
		h.same(ok(h.Export(h.ctx, first.Next, "", nil)).Entries[0].Key, next[1])
		h.reload()
	}

	revision := ok(h.Export(h.ctx, "", "", nil)).Revision
	h.same(ok(h.Export(h.ctx, "", revision, nil)), stored.Page{Revision: revision, Unchanged: true})
	ok(h.DeleteVersion(h.ctx, "a", 1, false))
	h.same(ok(h.Export(h.ctx, "", revision, nil)).Unchanged, false)
	h.refused(errorOf(h.Export(h.ctx, "?", "", nil)), rest.InvalidVersion)
}
