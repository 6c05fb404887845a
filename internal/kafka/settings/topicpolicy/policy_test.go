package topicpolicy

import (
	"maps"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// pairs parses "a=1 b=2".
func pairs(text string) map[string]string {
	all := make(map[string]string)
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		all[name] = value
	}
	return all
}

func TestRulesHaveOneCanonicalForm(t *testing.T) {
	p, err := Parse("a.", pairs("retention.ms.max=7d retention.bytes.max=10GiB partitions.max=+012 cleanup.policy.allowed=delete,compact,delete "+
		"preallocate.allowed=FALSE min.cleanable.dirty.ratio.min=.50 retention.bytes.allowed=-7,5"))
	want := pairs("retention.ms.max=604800000 retention.bytes.max=10737418240 partitions.max=12 cleanup.policy.allowed=compact,delete " +
		"preallocate.allowed=false min.cleanable.dirty.ratio.min=0.5 retention.bytes.allowed=-1,5")
	again, _ := Parse("a.", want)
	if err != nil || !maps.Equal(p.Rules(), want) || !maps.Equal(again.Rules(), want) {
		t.Errorf("%v, then %v: %v", p.Rules(), again.Rules(), err)
	}
}

func TestBadPoliciesAreExplained(t *testing.T) {
	for rules, want := range map[string]string{
		"retention.ms=1":          "write retention.ms.max or .min or .allowed",
		"retention.sm.max=1":      "did you mean retention.ms.max?",
		"x=1":                     "a rule is partitions.total.max",
		"=1":                      "unknown rule",
		"cleanup.policy.max=1":    "write cleanup.policy.allowed",
		"partitions.total.min=1":  "write partitions.total.max",
		"retention.ms.max=soon":   "retention.ms.max: \"soon\" is not a whole number",
		"retention.ms.max=-1ms":   "retention.ms.max: \"-1ms\" is not a whole number",
		"retention.ms.max=":       "give one value",
		"partitions.max=0":        "no topic can have 0",
		"partitions.total.max=-1": "no topic can have -1",
		"partitions.max=1e3":      "not a whole number",

		"cleanup.policy.allowed=erase":                          "not one of compact, delete",
		"local.retention.ms.max=-2":                             "stands for retention.ms",
		"leader.replication.throttled.replicas.allowed=*":       "unknown rule",
		"partitions.min=6 partitions.total.max=5":               "contradicts",
		"retention.ms.min=-1 retention.ms.max=1d":               "contradicts",
		"replication.factor.allowed=1 replication.factor.min=2": "contradicts",
	} {
		if _, err := Parse(All, pairs(rules)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", rules, err, want)
		}
	}
	for _, prefix := range []string{"", "a*", "a b", "a*b", strings.Repeat("a", 250)} {
		if CheckPrefix(prefix) == nil {
			t.Errorf("%q is a prefix", prefix)
		}
	}
}

func TestNoSettingIsNamedLikeARule(t *testing.T) {
	for _, name := range RuleNames() {
		if _, ok := settings.LookupTopic(name); ok {
			t.Error(name)
		}
	}
}

func TestOnlyWhatGetsWorseIsAViolation(t *testing.T) {
	topic := func(values string) *Topic {
		return &Topic{Name: "a", Partitions: 1, ReplicationFactor: 1, Setting: func(name string) (string, bool) {
			e, ok := settings.Layers{Topic: pairs(values)}.TopicSetting(name)
			return e.Value, ok
		}}
	}
	for _, c := range []struct{ rules, before, after, want string }{
		{"retention.ms.max=9", "", "retention.ms=9", ""},
		{"retention.ms.max=9", "", "retention.ms=10", "retention.ms is 10, and the rule is retention.ms.max=9"},
		{"retention.ms.max=9", "", "retention.ms=-1", "-1 (unlimited)"},
		{"retention.ms.max=9", "retention.ms=9", "", "604800000"},
		{"retention.ms.max=9", "retention.ms=20", "retention.ms=20", ""},
		{"retention.ms.max=9", "retention.ms=-1", "retention.ms=20", ""},
		{"retention.ms.max=9", "retention.ms=20", "retention.ms=21", "21"},
		{"retention.ms.min=9", "", "retention.ms=-1", ""},
		{"retention.ms.min=9", "retention.ms=5", "retention.ms=4", "4"},
		{"retention.bytes.max=9", "", "retention.bytes=-5", "unlimited"},
		{"local.retention.ms.max=9", "", "retention.ms=10", "local.retention.ms is 10"},
		{"remote.copy.lag.ms.max=9", "", "remote.copy.lag.ms=-1 retention.ms=-1", "unlimited"},
		{"compression.gzip.level.max=5", "", "", ""},
		{"min.cleanable.dirty.ratio.min=0.25", "", "min.cleanable.dirty.ratio=0.1", "0.1"},
		{"cleanup.policy.allowed=delete", "", "cleanup.policy=delete,compact", "is compact"},
		{"cleanup.policy.allowed=delete", "", "cleanup.policy=", "is empty"},
		{"cleanup.policy.allowed=delete", "cleanup.policy=compact", "cleanup.policy=compact,delete", ""},
		{"preallocate.allowed=false", "", "preallocate=TRUE", "is true"},
		{"segment.ms.allowed=5", "", "segment.ms=+05", ""},
	} {
		p, err := Parse(All, pairs(c.rules))
		var before *Topic
		if c.before != "" {
			before = topic(c.before)
		}
		found := p.Check(before, *topic(c.after))
		if err != nil || (len(found) == 0) != (c.want == "") || len(found) > 0 && !strings.Contains(found[0].String(), c.want) {
			t.Errorf("%+v: %v, %v", c, found, err)
		}
	}
}
