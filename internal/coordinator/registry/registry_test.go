package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestOneSchemaHasOneIDInAContext(t *testing.T) {
	h := start(t)
	h.wantRegistered("a", avro("R"), 1, 1)
	h.wantRegistered("a", avro("R", "x"), 2, 2)
	h.wantRegistered(":.:a", spaced(avro("R")), 1, 1)
	h.wantRegistered("b", spaced(avro("R", "x")), 2, 1)
	h.wantRegistered(":.c:a", avro("R", "x"), 1, 1)
	long := h.register("s", rest.Schema{Text: `{"type": "string"}`})
	h.same([]string{long.Text, long.GUID}, []string{`"string"`, "095d71cf-1255-6b9d-5e33-0ad575b3df5d"})
	h.same(ok(h.ByGUID(h.ctx, long.GUID, nil)), long)
	h.same(ok(h.Subjects(h.ctx, Filter{})), []string{"a", "b", "s"})
	h.same(ok(h.Subjects(h.ctx, Filter{Prefix: ":*:a"})), []string{":.c:a", "a"})
	h.same(ok(h.Contexts(h.ctx)), []string{".", ".c"})
	h.same(len(ok(h.Schemas(h.ctx, Filter{LatestOnly: true}))), 3)
	h.same(ok(h.Uses(h.ctx, 2, "", false, nil)), []rest.SubjectVersion{{Subject: "a", Version: 2}, {Subject: "b", Version: 1}})
}

func TestAnIDIsLookedForInOtherContexts(t *testing.T) {
	h := start(t)
	h.register("a", avro("Default"))
	h.register(":.c:b", avro("C"))
	h.register(":.c:b2", avro("C2"))
	for hint, want := range map[string]string{"": "a", "a": "a", "b": ":.c:b", "other": "a", ":.c:": ":.c:b", ":.:b": "a"} {
		h.same(ok(h.ByID(h.ctx, 1, hint, nil)).Subject, want)
	}
	h.same(ok(h.ByID(h.ctx, 2, "", nil)).Subject, ":.c:b2")
	h.refused(errorOf(h.ByID(h.ctx, 2, "a", nil)), rest.SchemaNotFound)
	h.refused(errorOf(h.ByID(h.ctx, 2, ":.:", nil)), rest.SchemaNotFound)
}

func TestDeletions(t *testing.T) {
	h := start(t)
	h.register("a", avro("R"))
	h.register("a", avro("R", "x"))
	h.configure("a", stored.Config{Level: stored.Full})
	h.refused(errorOf(h.DeleteVersion(h.ctx, "a", 2, true)), rest.VersionNotSoftDeleted)
	h.same(ok(h.DeleteVersion(h.ctx, "a", Latest, false)), int32(2))
	h.refused(errorOf(h.DeleteVersion(h.ctx, "a", 2, false)), rest.VersionSoftDeleted)
	h.refused(errorOf(h.Version(h.ctx, "a", 2, false, nil)), rest.VersionNotFound)
	h.refused(errorOf(h.Lookup(h.ctx, "a", avro("R", "x"), false, false)), rest.SchemaNotFound)
	h.same(ok(h.Lookup(h.ctx, "a", avro("R", "x"), false, true)).Deleted, true)
	h.same(ok(h.ByID(h.ctx, 2, "", nil)).Version, int32(2))
	h.wantRegistered("a", avro("R", "x"), 2, 3)
	h.same(ok(h.Versions(h.ctx, "a", Live)), []int32{1, 3})

	h.refused(errorOf(h.DeleteSubject(h.ctx, "a", true)), rest.SubjectNotSoftDeleted)
	h.same(ok(h.DeleteSubject(h.ctx, "a", false)), []int32{1, 3})
	h.refused(errorOf(h.DeleteSubject(h.ctx, "a", false)), rest.SubjectSoftDeleted)
	h.refused(errorOf(h.Versions(h.ctx, "a", Live)), rest.SubjectNotFound)
	h.refused(errorOf(h.Config(h.ctx, "a", false)), rest.ConfigNotFound)
	h.same(ok(h.Subjects(h.ctx, Filter{Deleted: OnlyDeleted})), []string{"a"})
	h.same(ok(h.DeleteSubject(h.ctx, "a", true)), []int32{1, 2, 3})
	h.refused(errorOf(h.ByID(h.ctx, 1, "", nil)), rest.SchemaNotFound)
	h.wantRegistered("a", avro("R"), 3, 1)

	h.register(":.c:a", avro("R"))
	h.refused(h.DeleteContext(h.ctx, ".c"), rest.ContextNotEmpty)
	h.purge(":.c:a")
	require.NoError(t, h.DeleteContext(h.ctx, "c"))
	h.wantRegistered(":.c:a", avro("R"), 2, 1)
}

func TestReferences(t *testing.T) {
	h := start(t)
	h.refused(h.try("mid", referring("M", "L", "leaf", 1)), rest.InvalidSchema)
	h.refused(errorOf(h.ReferencedBy(h.ctx, "leaf", 1, nil)), rest.SubjectNotFound)
	leaf := h.register("leaf", avro("L"))
	h.same(h.register("mid", referring("M", "L", "leaf", Latest)).References[0].Version, int32(1))
	twice := referring("M", "L", "leaf", 1)
	twice.References = append(twice.References, rest.Reference{Name: "L", Subject: "none", Version: 1})
	h.refused(h.try("twice", twice), rest.InvalidSchema)
	h.register(":.c:top", referring("T", "M", ":.:mid", 1))
	h.same(ok(h.ReferencedBy(h.ctx, "leaf", Latest, nil)), []int32{2})
	h.same(ok(h.ReferencedBy(h.ctx, "leaf", 1, only("leaf"))), []int32{})

	// Whoever may read a subject may read all that it needs, and no more.
	h.register("leaf", avro("L", "secret"))
	h.same(ok(h.ByID(h.ctx, 1, "", only(":.c:top"))), leaf)
	h.same(ok(h.ByGUID(h.ctx, leaf.GUID, only(":.c:top"))), leaf)
	h.same(ok(h.Version(h.ctx, "leaf", 1, false, only(":.c:top"))), leaf)
	for _, number := range []int32{2, 3, Latest} {
		h.refused(errorOf(h.Version(h.ctx, "leaf", number, false, only(":.c:top"))), rest.Forbidden)
	}
	h.refused(errorOf(h.ByID(h.ctx, 2, "", only("leaf"))), rest.Forbidden)
	h.refused(errorOf(h.Uses(h.ctx, 2, "", false, only("leaf"))), rest.Forbidden)

	h.refused(errorOf(h.DeleteSubject(h.ctx, "mid", false)), rest.Referenced)
	ok(h.DeleteSubject(h.ctx, ":.c:top", false))
	ok(h.DeleteSubject(h.ctx, "mid", false))
	h.refused(h.try("other", referring("T", "M", "mid", 1)), rest.InvalidSchema)
	h.refused(errorOf(h.DeleteSubject(h.ctx, "mid", true)), rest.Referenced)
	ok(h.DeleteSubject(h.ctx, ":.c:top", true))
	ok(h.DeleteSubject(h.ctx, "mid", true))
}

func TestLevels(t *testing.T) {
	// Each history has three versions. The levels are those under which the last is taken.
	for _, c := range []struct {
		history [3]rest.Schema
		levels  string
	}{
		{[3]rest.Schema{avro("R"), avro("R", "a"), avro("R", "a:int")}, "NONE BACKWARD FORWARD FORWARD_TRANSITIVE FULL"},
		{[3]rest.Schema{avro("R", "a:int"), avro("R", "a"), avro("R")}, "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FULL"},
		{[3]rest.Schema{avro("R"), avro("R", "a"), avro("R", "b:int")}, "NONE FORWARD FORWARD_TRANSITIVE"},
		{[3]rest.Schema{avro("R"), avro("R", "a:int"), avro("R", "b")}, "NONE BACKWARD BACKWARD_TRANSITIVE"},
		{[3]rest.Schema{avro("R"), avro("R", "a"), {Type: schema.JSON, Text: "{}"}}, "NONE"},
	} {
		h := start(t)
		var taken []string
		for level := range strings.FieldsSeq("NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE") {
			h.configure(level, stored.Config{Level: stored.None})
			h.register(level, c.history[0])
			h.register(level, c.history[1])
			h.configure(level, stored.Config{Level: stored.Level(strings.ToLower(level))})
			reasons := ok(h.Check(h.ctx, level, AllVersions, c.history[2], false))
			if err := h.try(level, c.history[2]); len(reasons) > 0 {
				h.refused(err, rest.Incompatible)
				h.same(strings.Contains(err.Error(), reasons[0]), true)
			} else {
				require.NoError(t, err)
				taken = append(taken, level)
			}
			h.same(h.register(level, c.history[0]).Version, int32(1)) // without a check
		}
		h.same(strings.Join(taken, " "), c.levels)
	}
}

func TestChecksLeaveOutDeletedVersionsAndOtherGroups(t *testing.T) {
	h := start(t)
	h.same(len(ok(h.Check(h.ctx, "a", Latest, avro("R"), false))), 0)
	h.refused(errorOf(h.Check(h.ctx, "a", 1, avro("R"), false)), rest.VersionNotFound)
	h.refused(errorOf(h.Check(h.ctx, "a", Latest, rest.Schema{Text: "{"}, false)), rest.InvalidSchema)
	h.register("a", avro("Old"))
	ok(h.DeleteVersion(h.ctx, "a", 1, false))
	h.configure("", stored.Config{Group: "major"})
	h.register("a", withMetadata(avro("R"), `"major":1`))
	h.refused(h.try("a", avro("S")), rest.Incompatible)
	h.register("a", withMetadata(avro("S"), `"major":"2"`))
	h.refused(h.try("a", withMetadata(avro("S", "x"), `"major":"1"`)), rest.Incompatible)
	h.same(ok(h.ByMetadata(h.ctx, "a", map[string]string{"major": "1"}, false)).Version, int32(2))
	h.refused(errorOf(h.ByMetadata(h.ctx, "a", map[string]string{"major": "3"}, false)), rest.SchemaNotFound)
}

func TestConfigsAreInherited(t *testing.T) {
	h := start(t)
	h.same(ok(h.Config(h.ctx, "", false)), stored.Config{Level: stored.Backward})
	h.configure(":.__GLOBAL:", stored.Config{Level: stored.Full, Alias: "nowhere"})
	h.configure(":.c:", stored.Config{Normalize: new(true)})
	h.configure(":.c:a", stored.Config{Group: "g"})
	h.configure(":.c:a", stored.Config{Alias: "b"})
	h.same(ok(h.Config(h.ctx, ":.c:a", false)), stored.Config{Level: stored.Full, Group: "g", Alias: "b"})
	h.same(ok(h.Config(h.ctx, ":.c:b", true)), stored.Config{Level: stored.Full, Normalize: new(true)})
	h.same([]string{ok(h.Resolve(h.ctx, ":.c:a")), ok(h.Resolve(h.ctx, ":.:a"))}, []string{":.c:b", "a"})
	h.refused(h.SetConfig(h.ctx, "", stored.Config{Level: "SOME"}), rest.InvalidLevel)

	one, other := rest.Schema{Text: `{"type":"int","a":1,"b":2}`}, rest.Schema{Text: `{"type":"int","b":2,"a":1}`}
	h.same(h.register(":.c:b", other), h.register(":.c:b", one))
	h.same(h.register("b", other).Version, int32(1))
	h.same([]string{h.register(":.c:b", other).Text, h.register("b", one).Text}, []string{one.Text, other.Text}) // only one is normalized

	h.same(ok(h.DeleteConfig(h.ctx, "")).Level, stored.Full)
	h.same(ok(h.Config(h.ctx, "b", true)).Level, stored.Backward)
}

func TestMetadataAndRulesAreInheritedAndMerged(t *testing.T) {
	h := start(t)
	h.configure("a", stored.Config{
		DefaultMetadata: []byte(`{"properties":{"owner":"none","tier":"1"}}`), OverrideMetadata: []byte(`{"properties":{"site":"x"}}`),
		OverrideRuleSet: []byte(`{"domainRules":[{"name":"r","type":"CEL","expr":"b"}]}`),
	})
	first := withMetadata(avro("R"), `"owner":"me","site":"y","confluent:version":"0"`)
	first.RuleSet = []byte(`{"domainRules":[{"name":"r","type":"CEL","expr":"a"}],"unknown":1}`)
	h.register("a", first)
	h.wantRegistered("a", first, 1, 1)
	for range 2 {
		second := h.register("a", avro("R", "x"))
		h.same(string(second.Metadata), `{"properties":{"confluent:version":"2","owner":"me","site":"x","tier":"1"}}`)
		h.same(string(second.RuleSet), `{"domainRules":[{"name":"r","kind":"TRANSFORM","mode":"WRITEREAD","type":"CEL","expr":"b","disabled":false}]}`)
	}
	h.wantRegistered("a", avro("R"), 1, 1)
	h.same(ok(h.Lookup(h.ctx, "a", avro("R"), false, false)).Version, int32(1))
	h.refused(errorOf(h.Lookup(h.ctx, "a", withMetadata(avro("R"), `"owner":"you"`), false, false)), rest.SchemaNotFound)
	third := h.register("a", withMetadata(rest.Schema{}, `"owner":"you"`))
	h.same([]any{third.ID, third.Text}, []any{int32(3), avro("R", "x").Text})

	first.RuleSet = []byte(`{"migrationRules":[{"name":"r","type":"JSONATA","mode":"WRITE"}]}`)
	h.refused(h.try("a", first), rest.InvalidRules)
	h.register("b", withMetadata(avro("R"), `"ab":"c"`))
	h.refused(h.try("c", withMetadata(avro("R"), `"a":"bc"`)), rest.InvalidSchema) // the same GUID
}

func TestModes(t *testing.T) {
	h := start(t)
	h.register("a", avro("R"))
	h.refused(h.try("b", *at(avro("S"), "", 0, 7).Schema), rest.NotPermitted)
	h.refused(h.try("b", *at(avro("R"), "", 0, 7).Schema), rest.IDDiffers)
	h.refused(h.try("a", *at(avro("R", "x"), "", 3, 0).Schema), rest.InvalidSchema)
	h.refused(errorOf(h.Mode(h.ctx, "a", false)), rest.ModeNotFound)
	h.refused(h.SetMode(h.ctx, "", "SOME", false), rest.InvalidMode)
	require.NoError(t, h.SetMode(h.ctx, "", "readonly", false))
	h.wantRegistered("a", avro("R"), 1, 1)
	h.refused(h.try("a", avro("R", "x")), rest.NotPermitted)
	h.refused(errorOf(h.DeleteSubject(h.ctx, "a", false)), rest.NotPermitted)
	h.refused(h.SetConfig(h.ctx, "a", stored.Config{Level: stored.None}), rest.NotPermitted)

	h.refused(h.SetMode(h.ctx, "a", stored.Importing, false), rest.NotPermitted)
	require.NoError(t, h.SetMode(h.ctx, "a", stored.Importing, true))
	h.refused(h.try("a", avro("S")), rest.NotPermitted)
	h.wantRegistered("a", *at(spaced(avro("S")), "", 5, 70).Schema, 70, 5)
	h.wantRegistered("a", *at(spaced(avro("S")), "", 5, 70).Schema, 70, 5)
	h.same(ok(h.ByID(h.ctx, 70, "", nil)).Text, spaced(avro("S")).Text)
	h.refused(h.try("a", *at(avro("T"), "", 6, 70).Schema), rest.NotPermitted)
	h.refused(h.try("a", *at(avro("T"), "", 5, 71).Schema), rest.NotPermitted)

	require.NoError(t, h.SetMode(h.ctx, "", stored.ReadOnlyOverride, false))
	h.same(ok(h.Mode(h.ctx, "a", true)), stored.ReadOnlyOverride)
	ok(h.DeleteMode(h.ctx, ""))
	h.same(ok(h.DeleteMode(h.ctx, "a")), stored.Importing)
	h.wantRegistered("a", avro("S", "x"), 71, 6)
}

func TestLimits(t *testing.T) {
	h := start(t)
	for _, subject := range []string{"", ":.c:", "a\nb", "\xff", "__GLOBAL", ":*:a", ":.a b:c", strings.Repeat("s", SubjectBytesMax+1)} {
		h.refused(h.try(subject, avro("R")), rest.InvalidSubject)
	}
	h.refused(h.try("a", rest.Schema{}), rest.InvalidSchema)
	h.refused(h.try("a", rest.Schema{Type: "XML", Text: "<a/>"}), rest.InvalidSchema)
	h.refused(h.try("a", rest.Schema{Text: strings.Repeat(" ", schema.TextBytesMax+1)}), rest.TooLarge)
	h.refused(h.try("a", withMetadata(avro("R"), fmt.Sprintf(`"a":"%*d"`, ContractBytesMax, 0))), rest.TooLarge)
	h.refused(errorOf(h.load(false, at(rest.Schema{Text: strings.Repeat("\x01", schema.TextBytesMax)}, "a", 1, 1))), rest.TooLarge)
	ok(h.load(false, at(avro("R"), "last", math.MaxInt32, math.MaxInt32)))
	h.refused(h.try("last", avro("R", "x")), rest.NotPermitted)
	h.refused(h.try("a", avro("S")), rest.NotPermitted)
	h.runtime.Inspect(func(s *state) { s.shares.bytes.Add(0, BytesMax) })
	h.refused(h.try(":.c:a", avro("S")), rest.TooLarge)
	h.purge("last")
}

func TestEachUserHasABudget(t *testing.T) {
	h := start(t, func(o *Options) { o.Budget = coordinator.NewBudget(8<<10, slog.New(slog.DiscardHandler)) })
	var err error
	for i := 0; err == nil; i++ {
		err = h.try("a", avro("R", fmt.Sprint("f", i)))
	}
	h.refused(err, rest.TooLarge)
	_, _, err = h.Register(coordinator.WithUser(h.ctx, &model.Principal{Type: "User", Name: "other"}), "b", avro("S"), false)
	require.NoError(t, err)
	h.purge("a")
	h.register("a", avro("R"))
}

func TestARestoredRegistrySkipsTheIDsThatItMayHaveLost(t *testing.T) {
	var restores atomic.Int32
	h := start(t, func(o *Options) { o.Restores = restores.Load })
	h.register("a", avro("R"))
	restores.Add(1)
	h.wantRegistered("b", avro("R"), 1, 1)
	h.wantRegistered("c", avro("S"), restoredIDGap+2, 1)
	h.purge("c")
	h.reload()
	h.wantRegistered("c", avro("T"), restoredIDGap+3, 1)
	h.wantRegistered(":.new:a", avro("R"), restoredIDGap+1, 1)
}

func TestARegistrySkipsIDsOnceForEachSeed(t *testing.T) {
	var seed atomic.Uint64
	h := start(t, func(o *Options) { o.Seed = seed.Load })
	h.register("a", avro("R"))
	seed.Store(10)
	const gap = 1<<20 - 1 + 5
	h.wantRegistered("b", avro("R"), 1, 1)
	h.wantRegistered("c", avro("S"), gap+2, 1)
	h.purge("c")
	h.reload()
	h.wantRegistered("c", avro("T"), gap+3, 1)
	h.wantRegistered(":.new:a", avro("R"), gap+1, 1)
	seed.Store(6)
	h.wantRegistered("d", avro("U"), int32(gap+4+mirrorGap(gap+3, 6)), 1)
}

func TestAnEmptyRegistryAsksForItsTopicOnlyToWrite(t *testing.T) {
	h := start(t)
	h.Registry = h.Empty()
	h.same(ok(h.Subjects(h.ctx, Filter{})), []string{})
	h.refused(h.try("a", rest.Schema{Text: "{"}), rest.InvalidSchema)
	h.same(h.try("a", avro("R")), ErrNoTopic)
	h.same(ok(h.Import(h.ctx, stored.Import{Entries: []stored.Entry{at(avro("R"), "a", 1, 1)}}, true)).Changed, 1)
}

// Two schemas that are each compatible with the first version, but not with each other, must not both be taken.
func TestARegistrationIsCheckedAgainIfItsSubjectChanges(t *testing.T) {
	var h *harness
	var once sync.Once
	h = start(t, func(o *Options) {
		o.Parse = func(ctx context.Context, s schema.Source) (schema.Schema, error) {
			if strings.Contains(s.Text, `"string"`) {
				once.Do(func() { h.register("a", avro("R", "x")) })
			}
			return formats.Parse(ctx, s)
		}
	})
	h.register("a", avro("R"))
	h.refused(h.try("a", rest.Schema{Text: `{"type":"record","name":"R","fields":[{"name":"x","type":"string","default":""}]}`}), rest.Incompatible)
}

func TestConcurrentRegistrationsGetEachIDOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // whose clock does not reach schema.WorkMax on a busy machine
		h := start(t)
		var all sync.WaitGroup
		for client := range 8 {
			all.Go(func() {
				for i := range 10 {
					if err := h.try(fmt.Sprint("s", client%2), avro("R", fmt.Sprint("f", (i+client)%10))); err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		stats := h.Stats()
		h.same([]int{stats.Subjects, stats.Versions, stats.Schemas, int(ok(h.HighestID(h.ctx, "")))}, []int{2, 20, 10, 10})
	})
}

func TestSlowWorkIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, func(o *Options) {
			o.Parse = func(ctx context.Context, _ schema.Source) (schema.Schema, error) { <-ctx.Done(); return nil, ctx.Err() }
		})
		h.refused(h.try("a", avro("R")), rest.TimedOut)
	})
}

func TestOneUsersSlowSchemasDelayNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, func(o *Options) {
			parse := o.Parse
			o.Parse = func(ctx context.Context, s schema.Source) (schema.Schema, error) {
				if s.Text == "slow" {
					<-ctx.Done()
				}
				return parse(ctx, s)
			}
		})
		var slow sync.WaitGroup
		defer slow.Wait()
		for range 4 * runtime.GOMAXPROCS(0) {
			slow.Go(func() {
				_, _ = h.Check(WithCaller(h.ctx, &model.Principal{Name: "ann"}), "a", Latest, rest.Schema{Text: "slow"}, false)
			})
		}
		synctest.Wait()
		began := time.Now()
		h.register("b", avro("R"))
		h.same(time.Since(began), time.Duration(0))
	})
}

// Parsing it again for each version would take a large request minutes.
func TestALookUpParsesItsMetadataOnce(t *testing.T) {
	h := start(t)
	var entries []stored.Entry
	for n := range int32(1000) {
		entries = append(entries, at(withMetadata(avro("R"), fmt.Sprintf(`"n":%d`, n)), "a", n+1, n+1))
	}
	ok(h.load(false, entries...))
	allocations := testing.AllocsPerRun(1, func() {
		h.refused(errorOf(h.Lookup(h.ctx, "a", withMetadata(avro("R"), `"n":"other"`), false, false)), rest.SchemaNotFound)
	})
	if allocations > 5000 {
		t.Errorf("%.0f allocations for 1,000 versions", allocations)
	}
}

func TestNothingIsRevealedBeforeItIsCommitted(t *testing.T) {
	h := start(t)
	h.log.Set(coordinatortest.Faults{AppendErr: coordinator.ErrUnavailable})
	h.same(h.try("a", avro("R")), coordinator.ErrUnavailable)
	h.same(h.Stats(), Stats{BytesMax: BytesMax})
	h.log.Set(coordinatortest.Faults{})
	h.wantRegistered("a", avro("R"), 1, 1)
	h.log.Set(coordinatortest.Faults{CommitErr: coordinator.ErrNotLeader})
	if _, err := h.ByID(h.ctx, 1, "", nil); !errors.Is(err, coordinator.ErrNotLeader) {
		t.Errorf("got %v", err)
	}
}
