package mirrorjob

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// The names on the wire are those of release 0.7.
func TestRequestsSurviveTheWire(t *testing.T) {
	for name, q := range map[string]Request{
		"resume":          {Resume: &Resume{SkipGaps: true}},
		"resume_with":     {Resume: &Resume{Truncate: true}},
		"promote":         {Promote: &Promote{Fence: true}},
		"plan_promotion":  {Promote: &Promote{Fence: true, DryRun: true}},
		"failover":        {Failover: &Failover{}},
		"failover_topics": {Failover: &Failover{Topics: []string{"t"}}},
		"with_rights":     {Update: &Update{Rights: new(model.RightsAll)}},
	} {
		sent, _, _ := wire.TaggedJSON[map[string]any](&q.Encode().UnknownTags, extension.MirrorJobTag, RequestBytesMax)
		if parsed, _ := ParseRequest(q.Encode()); len(sent) != 1 || sent[name] == nil || !reflect.DeepEqual(parsed, q) {
			t.Errorf("%s is sent as %v, and arrives as %+v", name, sent, parsed)
		}
	}
}

func TestOnlyReversalsOfOldCommandLinesAreOutdated(t *testing.T) {
	for text, want := range map[string]bool{
		`{"reverse":{"unfence":true}}`:                         true,
		`{"reverse":{"adopt":[{"topic":"t"}]}}`:                true,
		`{"reverse":{"follow":{"t":[1]}}}`:                     true,
		`{"reverse":{"step":"follow","points":{"t":[1]}}}`:     true,
		`{"status":{"brief":true,"committed":true}}`:           true,
		`{"reverse":{"step":"follow","replaced":{"spec":{}}}}`: false,
		`{"reverse":{"close":["t"]}}`:                          false,
		`{"reverse":{"reopen":["t"]}}`:                         false,
		`{"reverse":{"step":"of a later release"}}`:            false,
		`{"status":{"brief":true}}`:                            false,
		`{"promote":{}}`:                                       false,
	} {
		var q Request
		if err := json.Unmarshal([]byte(text), &q); err != nil || q.Outdated() != want {
			t.Errorf("%s: outdated is %v, %v", text, q.Outdated(), err)
		}
	}
}

func TestAnUpdateReachesEveryFieldOfTheSpecAndSharesNone(t *testing.T) {
	old := func() model.MirrorSpec {
		return model.MirrorSpec{Source: []string{"a"}, Topics: []string{"t"}, SchemaTopic: "_schemas", Settings: map[string]string{"x": "1"}}
	}
	u := Update{
		Source: []string{"b"}, Topics: &[]string{"u"}, ExcludedTopics: &[]string{"v"}, Groups: &[]string{"g"}, ExcludedGroups: &[]string{"h"},
		ReplicationFactor: new(int16(2)), Set: map[string]string{"y": "2"}, Unset: []string{"x"}, NoACLs: new(true), NoQuotas: new(true),
		SkipGaps: new(true), Rate: new(int64(1<<62 + 1)), IntervalMs: new(int64(10)), Paused: new(true), SchemaRegistry: new("http://r"),
		NoSchemas: new(true), Rights: new(model.RightsAll),
	}
	want := model.MirrorSpec{
		Source: []string{"b"}, Topics: []string{"u"}, ExcludedTopics: []string{"v"}, Groups: []string{"g"}, ExcludedGroups: []string{"h"},
		ReplicationFactor: 2, Settings: map[string]string{"y": "2"}, NoACLs: true, NoQuotas: true, SkipGaps: true, Rate: 1<<62 + 1,
		IntervalMs: 10, Paused: true, SchemaRegistry: "http://r", NoSchemas: true, Rights: model.RightsAll,
	}
	stored := old()
	if got := u.Apply(stored); !reflect.DeepEqual(got, want) || !reflect.DeepEqual(stored, old()) {
		t.Errorf("the result is %+v, and the stored spec %+v", got, stored)
	}
	if got := (Update{}).Apply(want); !reflect.DeepEqual(got, want) {
		t.Errorf("an empty update gives %+v", got)
	}
	got := Update{Topics: &[]string{}, Paused: new(false), Rate: new(int64(0)), SchemaTopic: new("s")}.Apply(want)
	if len(got.Topics) > 0 || got.Paused || got.Rate != 0 || got.SchemaRegistry != "" || got.SchemaTopic != "s" {
		t.Errorf("zero values give %+v", got)
	}
}
