package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

const mappingSetting = "ssl.principal.mapping.rules"

// identities is what the nodes' settings say about users.
type identities struct {
	// mappings has the distinct rules of the listeners that take certificates, or else the rules that such a listener would get.
	mappings []*certificate.MappingRules
	// unparsed is the error of rules that only Java can apply.
	unparsed   error
	superUsers []string
}

// readIdentities asks the nodes for their settings, if one of the declared users depends on them.
func (t *Target) readIdentities(ctx context.Context, declared manifest.Objects) (identities, error) {
	users := slices.DeleteFunc(declared.Of(manifest.User), func(u *manifest.Object) bool { return u.KafkaUser == "" && !u.Absent })
	if len(users) == 0 && len(namedSubjects(declared)) == 0 {
		return identities{}, nil
	}
	node, err := t.anyNode(ctx)
	if err != nil {
		return identities{}, err
	}
	all, _, err := configs.AskAll(ctx, t.Cluster, node, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker})
	switch refused := errors.Is(err, kerr.ClusterAuthorizationFailed); {
	case refused && len(users) == 0: // only a warning depends on them
		return identities{}, nil
	case refused:
		return identities{}, manifest.Problems{users[0].Problemf(
			"its principal and rights depend on %s and super.users; reading them needs the permission DESCRIBE_CONFIGS on the cluster", mappingSetting)}
	case err != nil:
		return identities{}, fmt.Errorf("read the cluster's %s: %w", mappingSetting, err)
	}
	byNode := map[int32]map[string]string{}
	for _, s := range all {
		for _, id := range s.Nodes {
			if byNode[id] == nil {
				byNode[id] = map[string]string{}
			}
			if s.Value != nil {
				byNode[id][s.Name] = *s.Value
			}
		}
	}
	return newIdentities(slices.Collect(maps.Values(byNode))...), nil
}

// newIdentities takes the settings of each node.
func newIdentities(nodes ...map[string]string) (ids identities) {
	var inUse, general []string
	for _, values := range nodes {
		inUse, general = append(inUse, listenerMappings(values)...), append(general, values[mappingSetting])
		for principal := range strings.SplitSeq(values["super.users"], ";") {
			ids.superUsers = append(ids.superUsers, strings.TrimSpace(principal))
		}
	}
	if len(inUse) == 0 {
		inUse = general
	}
	for _, text := range slices.Compact(slices.Sorted(slices.Values(inUse))) {
		if rules, err := certificate.ParseMappingRules(text); err != nil {
			ids.unparsed = err
		} else {
			ids.mappings = append(ids.mappings, rules)
		}
	}
	return ids
}

// listenerMappings returns the rules of each of a node's listeners at which a certificate decides the principal.
func listenerMappings(values map[string]string) (all []string) {
	protocols := map[string]string{}
	for _, item := range settings.SplitList(strings.ToUpper(values["listener.security.protocol.map"])) {
		name, protocol, _ := strings.Cut(item, ":")
		protocols[name] = protocol
	}
	forControllers := settings.SplitList(strings.ToUpper(values["controller.listener.names"]))
	for _, item := range settings.SplitList(strings.ToUpper(values["listeners"])) {
		name, _, _ := strings.Cut(item, "://")
		value := func(setting string) string {
			return cmp.Or(values[settings.ListenerName(name, setting)], values[setting])
		}
		asks := strings.HasPrefix(strings.ToLower(value("ssl.client.auth")), "req") // required or requested
		if cmp.Or(protocols[name], name) == "SSL" && asks && !slices.Contains(forControllers, name) {
			all = append(all, value(mappingSetting))
		}
	}
	return all
}

// usersOf returns the names that the listeners give to a certificate's subject, sorted.
func (ids identities) usersOf(subject string) (names []string) {
	for _, rules := range ids.mappings {
		if name, err := rules.User(subject); err == nil && name != "" && name != "*" { // without a rule, that listener refuses it
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// namedSubjects returns the principals and members that our own format names like a certificate's subject, with a place of each.
func namedSubjects(declared manifest.Objects) map[string]manifest.Position {
	all := map[string]manifest.Position{}
	for _, o := range declared.Of(manifest.ACLs, manifest.Group) {
		names := o.Users()
		if owner := o.Owner(); owner.Kind == manifest.User && (declared[owner] == nil || declared[owner].KafkaUser == "") {
			names = append(names, owner.Name)
		}
		for _, name := range names {
			if strings.Contains(name, "CN=") {
				all[name] = o.At
			}
		}
	}
	return all
}

// mappedAway returns a warning for each subject that the files take for a principal, although all listeners map it to others.
func (ids identities) mappedAway(declared manifest.Objects) (warnings []string) {
	for subject, at := range namedSubjects(declared) {
		if names := ids.usersOf(subject); len(names) > 0 && !slices.Contains(names, subject) {
			warnings = append(warnings, fmt.Sprintf("%s: User:%s matches no certificate. By the cluster's %s, that subject is User:%s.",
				at, subject, mappingSetting, names[0]))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// partsOf returns the keys of a user's passwords, ACLs and quotas.
func partsOf(name string) [3]manifest.Key {
	return [...]manifest.Key{
		{Kind: manifest.User, Name: name}, {Kind: manifest.ACLs, Name: "User:" + name}, manifest.QuotaKey(manifest.UserEntity(name)),
	}
}

// resolve returns the declared objects with Strimzi's users under the names that the cluster gives them. The names that
// such a user would have with another login become absent, as with Strimzi's operator, unless they are declared. It is pure.
func (ids identities) resolve(declared manifest.Objects) (manifest.Objects, error) {
	resolved, users := maps.Clone(declared), declared.Of(manifest.User)
	users = slices.DeleteFunc(users, func(u *manifest.Object) bool { return u.KafkaUser == "" })
	certified := slices.DeleteFunc(slices.Clone(users), func(u *manifest.Object) bool { return u.Login != manifest.ByCertificate })
	for _, u := range certified {
		for _, key := range partsOf(u.Name) {
			delete(resolved, key)
		}
	}
	var problems manifest.Problems
	for _, u := range certified {
		if err := ids.addMapped(resolved, declared, u.Name); err != nil {
			problems = append(problems, u.Problemf("%v", err))
		}
	}
	for _, u := range users {
		subject := "CN=" + u.KafkaUser
		// A rule that drops a part of the name may give the rest to several certificates. That principal is not this user's to delete.
		mapped := slices.DeleteFunc(ids.usersOf(subject), func(name string) bool {
			return !strings.Contains(strings.ToLower(name), strings.ToLower(u.KafkaUser))
		})
		for _, name := range append(mapped, u.KafkaUser, subject) {
			for _, key := range partsOf(name) {
				if resolved[key] == nil {
					resolved[key] = renamed(manifest.Object{At: u.At, Absent: true}, key, name)
				}
			}
		}
	}
	return resolved, problems.Err()
}

// addMapped adds what is declared for a certificate's subject under each name that a listener gives it.
func (ids identities) addMapped(resolved, declared manifest.Objects, subject string) error {
	const remedy = "declare its principal in the section users instead"
	names := ids.usersOf(subject)
	if ids.unparsed != nil {
		return fmt.Errorf("the cluster's %s cannot be applied here (%w); %s", mappingSetting, ids.unparsed, remedy)
	} else if len(names) == 0 {
		return fmt.Errorf("no rule of the cluster's %s gives this certificate a name, so it cannot log in; add a rule or, "+
			"if the certificate's subject is longer, %s", mappingSetting, remedy)
	}
	for _, name := range names {
		for i, key := range partsOf(name) {
			if other := resolved[key]; other != nil {
				return fmt.Errorf("by the cluster's %s this certificate is User:%.100s, who is also declared at %s; "+
					"one principal cannot have two sets of rights", mappingSetting, name, other.At)
			}
			resolved[key] = renamed(*declared[partsOf(subject)[i]], key, name)
		}
	}
	return nil
}

// renamed returns a part of a user as that of another.
func renamed(o manifest.Object, key manifest.Key, user string) *manifest.Object {
	o.Key, o.Bindings = key, slices.Clone(o.Bindings)
	for i := range o.Bindings {
		o.Bindings[i].Principal = key.Name
	}
	if o.Kind == manifest.Quota {
		o.Entity = manifest.UserEntity(user)
	}
	return &o
}
