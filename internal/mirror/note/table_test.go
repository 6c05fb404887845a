package note

import (
	"maps"
	"reflect"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// single checks that a value and its released form translate into each other.
func single[V any](t *testing.T, n Single[V], value V, key, text string) {
	t.Helper()
	if got := n.Set(value); got != (Change{RawKey: key, Value: text}) {
		t.Errorf("%v is stored as %q", value, got)
	}
	if got := n.Of(&meta.Mirror{RawNotes: map[string]string{key: text}}); !reflect.DeepEqual(got, value) {
		t.Errorf("%s=%s is read as %#v", key, text, got)
	}
	if got := n.Of(new(meta.Mirror)); !reflect.ValueOf(&got).Elem().IsZero() {
		t.Errorf("a missing %s is read as %#v", key, got)
	}
}

func keyed[K comparable, V any](t *testing.T, n Keyed[K, V], k K, value V, key, text string) {
	t.Helper()
	single(t, n.single(k), value, key, text)
	m := &meta.Mirror{RawNotes: map[string]string{key: text, "promoted/t": "1"}}
	if got := maps.Collect(n.All(m)); !reflect.DeepEqual(got, map[K]V{k: value}) {
		t.Errorf("%s is listed as %#v", key, got)
	}
}

// The keys and texts are those that releases 0.4 and 0.5 read and write.
func TestTheNotesKeepTheirReleasedForms(t *testing.T) {
	id := model.TopicID{1}
	single(t, Rights, model.RightsAll, "rights", "all")
	single(t, TokenURLChecked, true, "token-url", "1")
	keyed(t, CopiedACL, "digest", true, "acl/digest", "1")
	keyed(t, CopiedQuota, `{"Key":"a/b"}`, true, `quota/{"Key":"a/b"}`, "1")
	keyed(t, Withheld, "acl", "3", "withheld/acl", "3")
	keyed(t, FirstStarts, "t", []model.Offset{0, 1 << 60}, "first-starts/t", "0 1152921504606846976")
	keyed(t, HiddenLimit, "t", true, "hidden-limit/t", "1")
	keyed(t, Moves, groupTopic{Group: "a/b"}, Moved, "moved/a%2Fb", "1")
	keyed(t, Moves, groupTopic{"a/b", "t"}, MovedAt(7), "moved-in/a%2Fb/t", "@7")
	keyed(t, Moves, groupTopic{"", "t"}, GivenBack, "moved-in//t", "0")
	single(t, CheckpointProblem, "why", "checkpoint/problem", "why")
	single(t, SchemaProblem, "why", "checkpoint/schema-problem", "why")
	single(t, SourceRegistry, RegistryUsed, "checkpoint/registry", "used")
	single(t, SourceRegistry, RegistryAbsent, "checkpoint/registry", "absent")
	single(t, Uncopied, []string{"t", "u"}, "checkpoint/uncopied", "t u")
	single(t, FailoverJournal, []byte{0xff}, "failover", "/w==")
	single(t, DrillOffsets, []byte{0xff}, "drill-offsets", "/w==")
	keyed(t, Fence, "t", mirrorjob.Fence{Topic: "t", Setting: true, Previous: "9"}, "fence/t", `{"topic":"t","setting":true,"previous":"9"}`)
	single(t, OwnTopics, []model.TopicID{id, id}, "own-topics", "- AQAAAAAAAAAAAAAAAAAAAA AQAAAAAAAAAAAAAAAAAAAA")
	single(t, OwnTopics, []model.TopicID{}, "own-topics", "-")
	single(t, Replaced, &mirrorjob.Replaced{Spec: model.MirrorSpec{Rate: 5}, Primary: true}, "replaced", `{"spec":{"source":null,"rate":5},"primary":true}`)
	single(t, Standby, true, "standby", "1")
	single(t, Released, []string{"a", "b"}, "released", "a b")
	single(t, FormerTopics, []model.TopicID{id}, "former-topics", "- AQAAAAAAAAAAAAAAAAAAAA")
	keyed(t, SumsAtPromotion, "t", map[string]int64{"g": -1}, "sums/t", `{"g":-1}`)
	keyed(t, Writes, id, `{"since":1}`, "written/AQAAAAAAAAAAAAAAAAAAAA", `{"since":1}`)
	keyed(t, WayBacks, "t", &WayBack{Topic: "t", Promotion: "p"}, "way-back/t", `{"topic":"t","promotion":"p"}`)
	keyed(t, Saves, "1/f", mirrorjob.Save{Topic: "t", Node: 1, Path: "/f"}, "saved/1/f", `{"topic":"t","partition":0,"from":0,"node":1,"path":"/f"}`)
	single(t, ReversalHasCut, true, "reversal-has-cut", "1")
	single(t, SchemasOpposite, true, "schemas-opposite", "1")
	single(t, OwnSchemas, Yes, "schemas/own", "1")
	single(t, OwnSchemas, No, "schemas/own", "0")
	single(t, SchemasAgain, `""=3 `, "schemas/again", `""=3 `)
	single(t, SchemaIDGap, true, "schemas/gap", "1")
	single(t, SchemaIDGap, false, "schemas/gap", "")
}
