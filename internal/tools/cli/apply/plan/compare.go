package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

const defaultMechanism = "SCRAM-SHA-512"

// comparison collects the differences between the declared and the observed objects.
type comparison struct {
	*Plan
	resetPasswords bool
	problems       manifest.Problems
}

// compare returns the steps from the observed to the declared objects. It is pure.
func compare(declared manifest.Objects, observed *state, resetPasswords bool) (*Plan, error) {
	c := comparison{
		Plan:           &Plan{Steps: []*Step{}, Warnings: []string{}, Declared: len(declared), observed: observed},
		resetPasswords: resetPasswords,
	}
	for _, s := range observed.subjects.ordered {
		c.subject(s)
	}
	for _, want := range declared.Of() {
		before := len(c.Steps)
		switch want.Kind {
		case manifest.Topic:
			c.topic(want)
		case manifest.ConsumerGroup:
			c.settings(alterSettings, want)
		case manifest.Policy:
			c.settings(alterPolicies, want)
		case manifest.Quota:
			if len(want.Settings) > 0 {
				c.settings(setQuotas, want)
			} else {
				c.settings(deleteQuotas, want)
			}
		case manifest.Group:
			c.group(want, declared[manifest.Key{Kind: manifest.ACLs, Name: acl.GroupPrefix + want.Name}])
		case manifest.User:
			c.user(want)
		case manifest.ACLs:
			c.acls(want)
		case manifest.Subject: // above, since references come first
		}
		if why := observed.unsupported[want.Kind]; why != nil && len(c.Steps) > before {
			c.problems = append(c.problems, want.Problemf("%v", why))
		}
	}
	slices.SortStableFunc(c.Steps, func(a, b *Step) int {
		if a.phase == alterSettings && b.phase == alterSettings { // topics come first, since a group may name one for its dead letters
			return cmp.Compare(slices.Index(manifest.Kinds(), a.Kind), slices.Index(manifest.Kinds(), b.Kind))
		}
		return cmp.Compare(a.phase, b.phase)
	})
	return c.Plan, c.problems.Err()
}

// have returns the observed object, or an empty one.
func (p *Plan) have(want *manifest.Object) *manifest.Object {
	return cmp.Or(p.observed.objects[want.Key], &manifest.Object{Absent: true})
}

// add adds a step and returns it, unless there are no changes.
func (c *comparison) add(p phase, want *manifest.Object, changes ...Change) *Step {
	s := &Step{
		Action: Alter, Key: want.Key, Changes: changes, Notes: []string{}, Warnings: []string{},
		phase: p, want: want, have: c.have(want),
	}
	if want.Absent {
		s.Action = Delete
	} else if s.have.Absent {
		s.Action = Create
	}
	if len(changes) > 0 {
		c.Steps = append(c.Steps, s)
	}
	return s
}

// number returns the change of a number, in which 0 stands for none.
func number[T int16 | int32](name string, from, to T) Change {
	text := func(n T) *string {
		if n == 0 {
			return nil
		}
		return new(strconv.Itoa(int(n)))
	}
	return Change{name, text(from), text(to)}
}

func (c *comparison) topic(want *manifest.Object) {
	have, t := c.have(want), c.observed.topics[want.Name]
	switch {
	case topicpolicy.Exempt(want.Name) && have.Absent || t != nil && t.IsInternal:
		c.problems = append(c.problems, want.Problemf("it is internal, and the cluster manages it; leave it out"))
	case want.Absent && have.Absent:
	case want.Absent:
		c.add(deleteTopics, want, number("partitions", have.Partitions, 0))
	case have.Absent:
		size := []Change{number("partitions", 0, want.Partitions), number("replicas", 0, want.Replicas)}
		for i := range size {
			size[i].To = cmp.Or(size[i].To, new("the cluster's default"))
		}
		c.add(createTopics, want, append(size, differences(manifest.Topic, nil, want.Settings)...)...)
	case want.Partitions != 0 && want.Partitions < have.Partitions:
		c.problems = append(c.problems, want.Problemf("it has %d partitions, and partitions cannot be removed; write %[1]d, or use a new topic",
			have.Partitions))
	default:
		c.settings(alterSettings, want)
		if want.Partitions > have.Partitions {
			c.add(addPartitions, want, number("partitions", have.Partitions, want.Partitions))
		}
		if want.Replicas > t.fewestReplicas {
			c.add(addReplicas, want, number("replicas", t.fewestReplicas, want.Replicas))
		} else if want.Replicas != 0 && want.Replicas < t.mostReplicas {
			c.add(removeReplicas, want, number("replicas", t.mostReplicas, want.Replicas))
		}
	}
}

func (c *comparison) settings(p phase, want *manifest.Object) {
	c.add(p, want, differences(want.Kind, c.have(want).Settings, want.Settings)...)
}

// differences returns the changes from some settings to others.
func differences(kind manifest.Kind, have, want map[string]string) (changes []Change) {
	for name, to := range want {
		switch from, had := have[name]; {
		case kind == manifest.Topic && isThrottle(name):
		case !had:
			changes = append(changes, Change{name, nil, &to})
		case from != to && canonical(kind, name, from) != canonical(kind, name, to):
			changes = append(changes, Change{name, &from, &to})
		}
	}
	for name, from := range have {
		if _, stays := want[name]; !stays {
			changes = append(changes, Change{name, &from, nil})
		}
	}
	slices.SortFunc(changes, func(a, b Change) int { return cmp.Compare(a.Name, b.Name) })
	return changes
}

// isThrottle reports whether a topic's setting is one that reassignments set and remove.
func isThrottle(name string) bool { return strings.HasSuffix(name, ".replication.throttled.replicas") }

// canonical returns the same text for all spellings of a value.
func canonical(kind manifest.Kind, name, value string) string {
	scope := settings.TopicScope
	if kind == manifest.ConsumerGroup {
		scope = settings.GroupScope
	}
	d, known := scope.Lookup(name)
	value = strings.TrimSpace(value)
	if known && d.Type == settings.String {
		return value
	} else if known && d.Type == settings.List {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(settings.SplitList(value)))), ",")
	}
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && (!known || d.Type != settings.Double) {
		return strconv.FormatInt(n, 10)
	}
	if f, err := strconv.ParseFloat(value, 64); err == nil {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	if strings.EqualFold(value, "true") || strings.EqualFold(value, "false") {
		return strings.ToLower(value)
	}
	return value
}

// only returns an addition or a removal for each element of a set that another set lacks.
func only(name string, set, other map[string]string, added bool) (changes []Change) {
	for _, element := range slices.Sorted(maps.Keys(set)) {
		if _, both := other[element]; !both {
			changes = append(changes, elementChange(name, element, added))
		}
	}
	return changes
}

func elementChange(name, element string, added bool) Change {
	if added {
		return Change{name, nil, &element}
	}
	return Change{name, &element, nil}
}

// group compares members. acls may be nil.
func (c *comparison) group(want, acls *manifest.Object) {
	joining := only("member", want.Settings, c.have(want).Settings, true)
	added := c.add(addMembers, want, joining...)
	if acls != nil && slices.ContainsFunc(acls.Bindings, isDenial) {
		added.restricts = true
		added.Note("The group's denials apply to them.")
	}
	for _, change := range joining {
		if why := access.UnmatchableMember(*change.To); why != "" {
			added.Warn(fmt.Sprintf("The member %q matches only a user of exactly that name. %s", *change.To, why))
		}
	}
	c.add(removeMembers, want, only("member", c.have(want).Settings, want.Settings, false)...)
}

// user compares mechanisms, since passwords cannot be read back.
func (c *comparison) user(want *manifest.Object) {
	have, mechanisms := c.have(want).Settings, want.Settings
	switch {
	case want.Login == manifest.Unstated:
		return
	case want.Login == manifest.ByCertificate && want.Name != want.KafkaUser && len(have) > 0:
		c.problems = append(c.problems, want.Problemf("the certificate of the KafkaUser %s has this principal, which another user has with a password; "+
			"delete that user first, or change the cluster's %s", want.KafkaUser, mappingSetting))
	case len(mechanisms) == 0 && !want.Absent && want.Login == manifest.ByPassword:
		mechanisms = have
		if len(have) == 0 {
			mechanisms = map[string]string{defaultMechanism: ""}
		}
	}
	c.add(deleteCredentials, want, only("password for", have, mechanisms, false)...)
	if c.resetPasswords {
		have = nil
	} else if len(have) > 0 && len(mechanisms) > 0 {
		c.KeptPasswords = append(c.KeptPasswords, want)
	}
	c.add(setPasswords, want, only("password for", mechanisms, have, true)...)
}

func (c *comparison) acls(want *manifest.Object) {
	byPhase := map[phase][]access.Binding{}
	for _, b := range without(want.Bindings, c.have(want).Bindings) {
		// Under allow.everyone.if.no.acl.found, the first ACL on the cluster revokes the rights of all others. So a denial there
		// must arrive together with the grants.
		if isDenial(b) && b.Type != kmsg.ACLResourceTypeCluster {
			byPhase[addDenials] = append(byPhase[addDenials], b)
		} else {
			byPhase[addGrants] = append(byPhase[addGrants], b)
		}
	}
	for _, b := range without(c.have(want).Bindings, want.Bindings) {
		if isDenial(b) {
			byPhase[removeDenials] = append(byPhase[removeDenials], b)
		} else {
			byPhase[removeGrants] = append(byPhase[removeGrants], b)
		}
	}
	for p, bindings := range byPhase {
		var changes []Change
		for _, rule := range manifest.Rules(bindings) {
			changes = append(changes, elementChange(strings.ToLower(rule[0].Permission.String()), describeRule(rule), p < removeGrants))
		}
		s := c.add(p, want, changes...)
		s.bindings = bindings
		for _, b := range bindings {
			if why := access.Unmatchable(b.ACL()); why != "" && p < removeGrants {
				s.Warn("An ACL can never match. " + why)
			}
		}
	}
}

// without returns the ACLs of one list that another lacks.
func without(all, others []access.Binding) []access.Binding {
	set := make(map[access.Binding]bool, len(others))
	for _, b := range others {
		set[b] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(b access.Binding) bool { return set[b] })
}

// describeRule describes ACLs that differ only in their operation.
func describeRule(rule []access.Binding) string {
	var operations []string
	for _, b := range rule {
		operations = append(operations, strings.ToLower(b.ACL().Operation.String()))
	}
	b := rule[0]
	resource := strings.ToLower(b.Type.String()) + " " + b.Name
	switch {
	case b.Type == kmsg.ACLResourceTypeCluster:
		resource = "the cluster"
	case b.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		resource += " (prefixed)"
	}
	if b.Host != "*" {
		resource += " from " + b.Host
	}
	return strings.Join(operations, ", ") + " on " + resource
}
