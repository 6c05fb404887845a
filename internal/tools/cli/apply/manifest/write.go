package manifest

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/schema/rest"
)

// document is a file as Write writes it.
type document struct {
	Policies       map[text]*entry  `yaml:"policies,omitempty"`
	Topics         map[text]*entry  `yaml:"topics"`
	ConsumerGroups map[text]*entry  `yaml:"consumer_groups,omitempty"`
	Groups         map[text]*entry  `yaml:"groups,omitempty"`
	Users          map[text]*entry  `yaml:"users,omitempty"`
	ACLs           map[text][]rule  `yaml:"acls,omitempty"`
	Quotas         []map[string]any `yaml:"quotas,omitempty"`
	Schemas        map[text]*entry  `yaml:"schemas,omitempty"`
}

// entry has the fields of all sections.
type entry struct {
	Absent        bool             `yaml:"absent,omitempty"`
	Partitions    int32            `yaml:"partitions,omitempty"`
	Replicas      int16            `yaml:"replicas,omitempty"`
	Settings      map[text]scalar  `yaml:"settings,omitempty"`
	Rules         map[text]scalar  `yaml:"rules,omitempty"`
	Members       []text           `yaml:"members,omitempty"`
	Mechanisms    []string         `yaml:"mechanisms,omitempty,flow"`
	ACLs          []rule           `yaml:"acls,omitempty"`
	Quotas        map[text]scalar  `yaml:"quotas,omitempty"`
	Version       int32            `yaml:"version,omitempty"`
	ID            int32            `yaml:"id,omitempty"`
	GUID          text             `yaml:"guid,omitempty"`
	Deleted       bool             `yaml:"deleted,omitempty"`
	Type          string           `yaml:"type,omitempty"`
	Compatibility string           `yaml:"compatibility,omitempty"`
	References    []map[string]any `yaml:"references,omitempty"`
	Metadata      text             `yaml:"metadata,omitempty"`
	RuleSet       text             `yaml:"rule_set,omitempty"`
	Text          block            `yaml:"text,omitempty"`
	History       []*entry         `yaml:"history,omitempty"`
}

// scalar is a setting's value. Read takes every value as text, so whole numbers and booleans need no quotes.
type scalar string

// MarshalYAML implements yaml.Marshaler.
func (s scalar) MarshalYAML() (any, error) {
	if n, err := strconv.ParseInt(string(s), 10, 64); s == "true" || s == "false" || err == nil && strconv.FormatInt(n, 10) == string(s) {
		return &yaml.Node{Kind: yaml.ScalarNode, Value: string(s)}, nil
	}
	return text(s).node(), nil
}

// text is a name, or another string.
type text string

// MarshalYAML implements yaml.Marshaler.
func (t text) MarshalYAML() (any, error) { return t.node(), nil }

// node quotes all but simple names, so that no version of YAML reads them as something else, and Read as no slip.
func (t text) node() *yaml.Node {
	const first, others = "abcdefghijklmnopqrstuvwxyz_", "0123456789.@/=:-"
	n, lower := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: string(t)}, strings.ToLower(string(t))
	switch {
	case printable.Text(n.Value) != n.Value:
		n.Style = yaml.DoubleQuotedStyle
	case strings.IndexAny(lower, first) != 0 || strings.Trim(lower, first+others) != "" ||
		slices.Contains([]string{"y", "n", "yes", "no", "on", "off", "true", "false", "null"}, lower):
		n.Style = yaml.SingleQuotedStyle
	}
	return n
}

// block is a schema, whose lines are written as lines.
type block string

// MarshalYAML implements yaml.Marshaler. The library would break a block that begins with white space.
func (b block) MarshalYAML() (any, error) {
	n := text(b).node()
	if strings.Contains(n.Value, "\n") && printable.Lines(n.Value) == n.Value && strings.TrimLeft(n.Value, " \t\n") == n.Value {
		n.Style = yaml.LiteralStyle
	}
	return n, nil
}

func scalars(settings map[string]string) map[text]scalar {
	all := map[text]scalar{}
	for name, value := range settings {
		all[text(name)] = scalar(value)
	}
	return all
}

// rule is some ACLs that differ only in their operation.
type rule []access.Binding

// MarshalYAML implements yaml.Marshaler. A rule is one line.
func (r rule) MarshalYAML() (any, error) {
	str := func(value string) *yaml.Node { return text(value).node() }
	b, operations := r[0], &yaml.Node{Kind: yaml.SequenceNode}
	for _, b := range r {
		operations.Content = append(operations.Content, str(strings.ToLower(b.ACL().Operation.String())))
	}
	name, host := str(b.Name), str(b.Host)
	if b.Permission == kmsg.ACLPermissionTypeDeny && access.Unmatchable(b.ACL()) != "" { // Read takes it only in quotes
		name.Style, host.Style = cmp.Or(name.Style, yaml.SingleQuotedStyle), cmp.Or(host.Style, yaml.SingleQuotedStyle)
	}
	if b.Type == kmsg.ACLResourceTypeCluster {
		name = &yaml.Node{Kind: yaml.ScalarNode, Value: "true"}
	}
	content := []*yaml.Node{str(strings.ToLower(b.Permission.String())), operations, str(resourceFields[b.Type]), name}
	if b.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		content = append(content, str("pattern"), str("prefixed"))
	}
	if b.Host != "*" {
		content = append(content, str("host"), host)
	}
	return &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle, Content: content}, nil
}

// Rules groups sorted ACLs into those that differ only in their operation.
func Rules(sorted []access.Binding) (all [][]access.Binding) {
	var last access.Binding
	for _, b := range sorted {
		last.Operation = b.Operation
		if last != b {
			all = append(all, nil)
		}
		last, all[len(all)-1] = b, append(all[len(all)-1], b)
	}
	return all
}

// Write writes objects as a file. It has no passwords.
func Write(w io.Writer, all Objects) error {
	d := document{Topics: map[text]*entry{}, ACLs: map[text][]rule{}}
	for _, o := range all.Of() {
		d.add(o, all)
	}
	encoder := yaml.NewEncoder(w)
	encoder.SetIndent(2)
	return cmp.Or(encoder.Encode(d), encoder.Close())
}

// entryOf returns the entry with a name in a section, which it adds if need be.
func entryOf(section *map[text]*entry, name string) *entry {
	if *section == nil {
		*section = map[text]*entry{}
	}
	if (*section)[text(name)] == nil {
		(*section)[text(name)] = &entry{}
	}
	return (*section)[text(name)]
}

func (d *document) add(o *Object, all Objects) {
	switch o.Kind {
	case Topic:
		d.Topics[text(o.Name)] = &entry{Absent: o.Absent, Partitions: o.Partitions, Replicas: o.Replicas, Settings: scalars(o.Settings)}
	case ConsumerGroup:
		entryOf(&d.ConsumerGroups, o.Name).Settings = scalars(o.Settings)
	case Policy:
		entryOf(&d.Policies, o.Name).Rules = scalars(o.Settings)
	case Group:
		e := entryOf(&d.Groups, o.Name)
		for _, member := range slices.Sorted(maps.Keys(o.Settings)) {
			if name := strings.TrimPrefix(member, "User:"); access.Principal(name) == member {
				member = name
			}
			e.Members = append(e.Members, text(member))
		}
	case User:
		entryOf(&d.Users, o.Name).Mechanisms = slices.Sorted(maps.Keys(o.Settings))
	case ACLs:
		d.addACLs(o, all)
	case Quota:
		d.addQuotas(o, all)
	case Subject:
		*entryOf(&d.Schemas, o.Name) = subjectEntry(o)
	}
}

func subjectEntry(o *Object) entry {
	if o.Absent {
		return entry{Absent: true}
	}
	e := versionEntry(o.Schema)
	e.Compatibility = strings.ToLower(o.Settings[Compatibility])
	for _, s := range o.History {
		e.History = append(e.History, new(versionEntry(s)))
	}
	return e
}

func versionEntry(s rest.Schema) entry {
	e := entry{
		Version: s.Version, ID: s.ID, GUID: text(s.GUID), Deleted: s.Deleted, Type: strings.ToLower(string(s.Format())),
		Metadata: text(s.Metadata), RuleSet: text(s.RuleSet), Text: block(s.Text),
	}
	for _, r := range s.References {
		ref := map[string]any{"name": text(r.Name), "subject": text(r.Subject)}
		if r.Version != 0 {
			ref["version"] = r.Version
		}
		e.References = append(e.References, ref)
	}
	return e
}

// addACLs adds ACLs to the entry of their user or group, if there is one.
func (d *document) addACLs(o *Object, all Objects) {
	var rules []rule
	for _, r := range Rules(o.Bindings) {
		rules = append(rules, r)
	}
	switch owner := o.Owner(); {
	case all[owner] == nil:
		d.ACLs[text(o.Name)] = rules
	case owner.Kind == User:
		entryOf(&d.Users, owner.Name).ACLs = rules
	default:
		entryOf(&d.Groups, owner.Name).ACLs = rules
	}
}

// addQuotas adds quotas to the entry of their user, if there is one.
func (d *document) addQuotas(o *Object, all Objects) {
	if owner := o.Owner(); all[owner] != nil {
		entryOf(&d.Users, owner.Name).Quotas = scalars(o.Settings)
		return
	}
	quota := map[string]any{"limits": scalars(o.Settings)}
	for _, part := range o.Entity {
		if field := strings.ReplaceAll(part.Type, "-", "_"); part.Default {
			quota["default_"+field] = true
		} else {
			quota[field] = text(part.Name)
		}
	}
	d.Quotas = append(d.Quotas, quota)
}
