// Package topicpolicy parses the rules that bound the topics of a prefix, and checks topics against them. It is pure, so
// the controller, the command line and doctor come to the same result.
//
// A rule's name is a subject and a kind, such as retention.ms.max. The subjects are partitions, partitions.total,
// replication.factor and the settings of topics. The kinds are min, max and allowed; no setting's name ends in one of them.
package topicpolicy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/units"
)

const (
	// All is the prefix of the policy for all topics.
	All = "*"
	// PoliciesMax is how many policies a cluster may have.
	PoliciesMax = 4096
	// Total is the subject of the rule TotalRule. DescribeConfigs returns its value if it is asked for it by name.
	Total = "partitions.total"
	// TotalRule bounds the partitions of all topics of the prefix together.
	TotalRule = Total + ".max"

	partitions        = "partitions"
	replicationFactor = "replication.factor"
	prefixBytesMax    = 249
	allowedMax        = 16 // values in one rule
)

// Policy is the rules of one prefix. It is immutable.
type Policy struct {
	Prefix string
	rules  []rule // sorted by name
}

type rule struct {
	subject *settings.Definition
	kind    string   // min, max or allowed
	values  []string // in canonical form; min and max have one
}

func (r rule) name() string { return r.subject.Name + "." + r.kind }

// Parse parses the rules of a prefix. Durations and sizes may have units, such as 7d and 10GiB. With an error, the
// policy still has the rules that are valid by themselves.
func Parse(prefix string, rules map[string]string) (Policy, error) {
	p, failure := Policy{Prefix: prefix}, CheckPrefix(prefix)
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		r, err := parseRule(name, rules[name])
		if err == nil {
			p.rules = append(p.rules, r)
		}
		failure = cmp.Or(failure, err)
	}
	return p, cmp.Or(failure, p.checkConsistent())
}

// Rules returns the rules in canonical form, in which equal policies are equal maps. The cluster stores this form.
func (p Policy) Rules() map[string]string {
	all := make(map[string]string, len(p.rules))
	for _, r := range p.rules {
		all[r.name()] = strings.Join(r.values, ",")
	}
	return all
}

// CheckPrefix validates the name of a policy.
func CheckPrefix(prefix string) error {
	const legal = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if prefix == All || prefix != "" && len(prefix) <= prefixBytesMax && strings.Trim(prefix, legal) == "" {
		return nil
	}
	return fmt.Errorf("%.100q is no prefix of topics: write 1 to %d letters, digits, '.', '_' and '-', such as payments., or only * for all topics",
		prefix, prefixBytesMax)
}

// subjectOf returns the definition of what a rule bounds, or nil.
func subjectOf(name string) *settings.Definition {
	if name == partitions || name == Total || name == replicationFactor {
		return &settings.Definition{Name: name, Type: settings.Int}
	}
	if d, ok := settings.LookupTopic(name); ok && !strings.Contains(name, ".throttled.") { // reassignments set those
		return d
	}
	return nil
}

func kindsOf(d *settings.Definition) []string {
	switch {
	case d.Name == Total:
		return []string{"max"}
	case d.Type == settings.Int || d.Type == settings.Long || d.Type == settings.Double:
		return []string{"max", "min", "allowed"}
	}
	return []string{"allowed"}
}

// RuleNames lists the names of all rules.
func RuleNames() (names []string) {
	for _, s := range append([]settings.Definition{{Name: Total}, {Name: partitions}, {Name: replicationFactor}}, settings.Topic()...) {
		if d := subjectOf(s.Name); d != nil {
			for _, kind := range kindsOf(d) {
				names = append(names, d.Name+"."+kind)
			}
		}
	}
	return names
}

func parseRule(name, text string) (rule, error) {
	dot := strings.LastIndexByte(name, '.')
	r := rule{subject: subjectOf(name[:max(dot, 0)]), kind: name[dot+1:]}
	if r.subject == nil || !slices.Contains(kindsOf(r.subject), r.kind) {
		return r, unknownRule(name, cmp.Or(subjectOf(name), r.subject))
	}
	items := []string{strings.TrimSpace(text)}
	if r.kind == "allowed" {
		items = settings.SplitList(text)
	}
	if len(items) == 0 || len(items) > allowedMax || slices.Contains(items, "") {
		return r, fmt.Errorf("%s: give one value, or for allowed up to %d with commas between them", name, allowedMax)
	}
	for _, item := range items {
		value, err := parseValue(r.subject, item)
		if err != nil {
			return r, fmt.Errorf("%s: %.300s", name, strings.TrimPrefix(err.Error(), r.subject.Name+": "))
		}
		r.values = append(r.values, value)
	}
	slices.Sort(r.values)
	r.values = slices.Compact(r.values)
	return r, nil
}

// unknownRule suggests the rules of subject, unless that is nil.
func unknownRule(name string, subject *settings.Definition) error {
	if subject != nil {
		return fmt.Errorf("unknown rule %.100q; write %s.%s", name, subject.Name, strings.Join(kindsOf(subject), " or ."))
	}
	if nearest := settings.Nearest(name, slices.Values(RuleNames())); nearest != "" {
		return fmt.Errorf("unknown rule %.100q; did you mean %s?", name, nearest)
	}
	return fmt.Errorf("unknown rule %.100q; a rule is %s, or partitions, replication.factor or a topic setting with .min, .max or .allowed",
		name, TotalRule)
}

func parseValue(d *settings.Definition, text string) (string, error) {
	text, err := units.Remove(d.Name, text)
	if err = cmp.Or(err, d.Validate(text)); err != nil {
		return "", err
	}
	value := canonical(d, text)
	switch {
	case d.Scope != settings.TopicScope && (value[0] == '-' || value == "0" && d.Name != Total):
		return "", fmt.Errorf("no topic can have %s", value)
	case refersTo(d.Name, value) != "":
		return "", fmt.Errorf("%s stands for %s; give a value", value, refersTo(d.Name, value))
	}
	return value, nil
}

// canonical returns the one way to write a value.
func canonical(d *settings.Definition, value string) string {
	value = d.Normalize(value)
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		if d.Name == "retention.bytes" { // every negative value means no limit
			n = max(n, -1)
		}
		return strconv.FormatInt(n, 10)
	}
	if f, err := strconv.ParseFloat(value, 64); err == nil {
		return strconv.FormatFloat(f, 'g', -1, 64)
	}
	return value
}

// checkConsistent refuses rules that no topic can satisfy together.
func (p Policy) checkConsistent() error {
	for _, a := range p.rules {
		for _, b := range p.rules {
			// A total of 0 is meant to refuse every topic.
			bounds := a.subject.Name == b.subject.Name || a.subject.Name == partitions && b.subject.Name == Total && b.values[0] != "0"
			if bounds && b.kind != "allowed" && !slices.ContainsFunc(a.values, b.admits) && (a.kind == "allowed" || a.kind == "min") {
				return fmt.Errorf("%s=%s contradicts %s=%s", a.name(), strings.Join(a.values, ","), b.name(), b.values[0])
			}
		}
	}
	return nil
}
