package topicpolicy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// Topic is what a policy looks at.
type Topic struct {
	Name              string
	Partitions        int
	ReplicationFactor int
	// ReplicationFactorMax is set if the partitions differ. ReplicationFactor is then the least.
	ReplicationFactorMax int
	// Setting returns the effective value of a setting, which may be a default. If it returns false, the setting is not checked.
	Setting func(name string) (string, bool)
}

// Violation is a rule that a topic does not keep to.
type Violation struct {
	Topic  string `json:"topic"`
	Prefix string `json:"prefix"`
	Rule   string `json:"rule"`
	Bound  string `json:"bound"` // the rule's value
	Value  string `json:"value"` // the topic's value, or for TotalRule that of the prefix
}

// Subject returns what the rule bounds, such as retention.ms.
func (v Violation) Subject() string { return v.Rule[:strings.LastIndexByte(v.Rule, '.')] }

func (v Violation) String() string {
	subject, value := v.Subject(), cmp.Or(v.Value, "empty")
	if isUnlimited(subject, value) {
		value += " (unlimited)"
	}
	return fmt.Sprintf("topic %s violates the policy for %q: %s is %s, and the rule is %s=%s",
		v.Topic, v.Prefix, subject, value, v.Rule, v.Bound)
}

// Exempt reports whether a topic is one of the cluster's own, which no policy bounds or counts.
func Exempt(topic string) bool {
	return slices.Contains([]string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__schemas", "__audit"}, topic)
}

// Matches reports whether the policy applies to a topic. A topic has to satisfy all policies that apply.
func (p Policy) Matches(topic string) bool {
	return (p.Prefix == All || strings.HasPrefix(topic, p.Prefix)) && !Exempt(topic)
}

// Check returns the rules that a topic violates, except for TotalRule. before is the topic before a change, or nil. A
// violation that the change does not make worse is left out, so that a topic that is older than a policy stays usable.
func (p Policy) Check(before *Topic, after Topic) (found []Violation) {
	if !p.Matches(after.Name) {
		return nil
	}
	for _, r := range p.rules {
		var old []string
		if before != nil {
			old = before.values(r.subject)
		}
		for _, value := range after.values(r.subject) {
			// What the topic had counts as one more rule of the same kind.
			had := func(was string) bool { return rule{r.subject, r.kind, []string{was}}.admits(value) }
			if !r.admits(value) && !slices.ContainsFunc(old, had) {
				found = append(found, Violation{after.Name, p.Prefix, r.name(), strings.Join(r.values, ","), value})
				break
			}
		}
	}
	return found
}

// TotalMax returns the value of TotalRule, or false if the policy has none.
func (p Policy) TotalMax() (int, bool) {
	for _, r := range p.rules {
		if r.subject.Name == Total {
			return int(integer(Total, r.values[0])), true
		}
	}
	return 0, false
}

// CheckTotal returns the violation of TotalRule if a topic gets more partitions while the prefix has used some.
func (p Policy) CheckTotal(topic string, used, more int) []Violation {
	bound, ok := p.TotalMax()
	if !ok || more <= 0 || used+more <= bound || !p.Matches(topic) {
		return nil
	}
	return []Violation{{topic, p.Prefix, TotalRule, strconv.Itoa(bound), strconv.Itoa(used + more)}}
}

// values returns what a topic has for a subject, in canonical form: several values for a list, and none if it is unknown.
func (t *Topic) values(d *settings.Definition) []string {
	switch d.Name {
	case Total:
		return nil
	case partitions:
		return []string{strconv.Itoa(t.Partitions)}
	case replicationFactor:
		return []string{strconv.Itoa(t.ReplicationFactor), strconv.Itoa(max(t.ReplicationFactor, t.ReplicationFactorMax))}
	}
	value, ok := t.Setting(d.Name)
	if !ok {
		return nil
	}
	value = canonical(d, value)
	if other := refersTo(d.Name, value); other != "" {
		return t.values(subjectOf(other))
	}
	return strings.Split(value, ",") // an empty cleanup.policy keeps everything, and no rule allows that value
}

// refersTo returns the setting whose value applies in place of a special value, or "".
func refersTo(name, value string) string {
	if rest, ok := strings.CutPrefix(name, "local."); ok && value == "-2" {
		return rest
	}
	if unit, ok := strings.CutPrefix(name, "remote.copy.lag."); ok && value == "-1" {
		return "local.retention." + unit
	}
	return ""
}

func isUnlimited(name, value string) bool {
	return value == "-1" && (strings.HasSuffix(name, ".ms") || strings.HasSuffix(name, ".bytes"))
}

func (r rule) admits(value string) bool {
	switch r.kind {
	case "min":
		return compare(r.subject, value, r.values[0]) >= 0
	case "max":
		return compare(r.subject, value, r.values[0]) <= 0
	}
	return slices.Contains(r.values, value)
}

// compare compares two numbers, which have been validated.
func compare(d *settings.Definition, a, b string) int {
	if d.Type != settings.Double {
		return cmp.Compare(integer(d.Name, a), integer(d.Name, b))
	}
	x, _ := strconv.ParseFloat(a, 64)
	y, _ := strconv.ParseFloat(b, 64)
	return cmp.Compare(x, y)
}

func integer(name, value string) int64 {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || isUnlimited(name, value) {
		return math.MaxInt64
	}
	return n
}
