package manifest

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/security/acl"
)

// resourceFields has the field of a rule for each type of resource. They follow the flags of "chronik acl create".
var resourceFields = map[kmsg.ACLResourceType]string{
	kmsg.ACLResourceTypeTopic: "topic", kmsg.ACLResourceTypeGroup: "group", kmsg.ACLResourceTypeCluster: "cluster",
	kmsg.ACLResourceTypeTransactionalId: "transactional_id", kmsg.ACLResourceTypeDelegationToken: "delegation_token",
	kmsg.ACLResourceTypeUser: "user_principal",
}

// UserEntity returns the entity of a user's own quotas.
func UserEntity(name string) access.Entity { return access.Entity{{Type: "user", Name: name}} }

// readUser reads a user. Without a password or mechanisms it leaves the passwords alone, which may be set otherwise.
func (r *reader) readUser(n node) {
	if password := n.fields().get("password"); password.given() {
		password.failf("a password does not belong in this file; name it by password_file or password_env")
		return
	}
	o, f := n.object(User, "password_file", "password_env", "mechanisms", "acls", "quotas")
	if strings.HasPrefix(n.name, "User:") {
		n.failf("write a user's name without User:")
	}
	o.Password = Password{File: f.get("password_file").path(), Variable: f.get("password_env").text()}
	if o.Password.File != "" && o.Password.Variable != "" {
		n.failf("%s has both password_file and password_env", o.Key)
	}
	for _, m := range f.get("mechanisms").items() {
		o.set(m, m.oneOf("SCRAM-SHA-512", "SCRAM-SHA-256"), "")
	}
	switch {
	case o.Absent || o.Password != (Password{}) || len(o.Settings) > 0:
		r.declare(n, o)
	case f.get("mechanisms").null():
		o.Login = Unstated
		r.imply(n, o)
	default:
		o.Login = WithoutPassword
		r.declare(n, o)
	}
	r.declarePart(f.get("acls"), &Object{Key: Key{ACLs, "User:" + n.name}, Absent: o.Absent, Bindings: f.get("acls").acls("User:" + n.name)})
	quotas := &Object{Key: QuotaKey(UserEntity(n.name)), Absent: o.Absent, Entity: UserEntity(n.name)}
	quotas.readRates(f.get("quotas"))
	r.declarePart(f.get("quotas"), quotas)
}

func (r *reader) readGroup(n node) {
	o, f := n.object(Group, "members", "acls")
	if err := extension.CheckGroupName(n.name); err != nil {
		n.failf("%v", err)
	}
	for _, item := range f.get("members").nameItems(f.get("members").isList()) {
		member := access.Principal(item.text())
		if err := extension.CheckMember(member); err != nil {
			item.failf("%v", err)
		}
		o.set(item, member, extension.MemberValue)
	}
	r.declare(n, o)
	r.declarePart(f.get("acls"), &Object{Key: Key{ACLs, "Group:" + n.name}, Absent: o.Absent, Bindings: f.get("acls").acls("Group:" + n.name)})
}

func (r *reader) readPrincipal(n node) {
	principal := access.Principal(n.name)
	if n.null() {
		n.failf("%.100s has no value; write [] to remove all its ACLs", n.name)
	}
	r.declare(n, &Object{Key: Key{ACLs, principal}, Bindings: n.acls(principal)})
}

// acls reads a list of rules. Each stands for every combination of its operations, resources and hosts.
func (n node) acls(principal string) (all []access.Binding) {
	for _, rule := range n.items() {
		f := rule.fields("allow", "deny", "topic", "group", "transactional_id", "cluster", "delegation_token", "user_principal", "pattern", "host")
		b := access.Binding{Principal: principal, Permission: kmsg.ACLPermissionTypeAllow, Pattern: kmsg.ACLResourcePatternTypeLiteral}
		operations := f.get("allow")
		if f.get("deny").given() == operations.given() {
			rule.failf("a rule needs either allow or deny, with its operations")
			continue
		} else if !operations.given() {
			b.Permission, operations = kmsg.ACLPermissionTypeDeny, f.get("deny")
		}
		if f.get("pattern").oneOf("literal", "prefixed") == "prefixed" {
			b.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		f.get("host").checkDeniedHosts(b)
		resources := 0
		for b.Type = range resourceFields {
			names := f.get(resourceFields[b.Type]).resources(b.Type)
			resources += len(names)
			f.get(resourceFields[b.Type]).checkDeniedNames(b)
			if len(names) > 0 {
				all = rule.combine(all, b, operations.operations(b.Type), names, f.get("host").names(false))
			}
		}
		if resources == 0 {
			rule.failf("a rule needs a resource, such as topic, group or cluster: true")
		}
	}
	return access.Sorted(all)
}

// resources returns the names of the resources of a type.
func (n node) resources(t kmsg.ACLResourceType) []string {
	if t != kmsg.ACLResourceTypeCluster {
		return n.names(t != kmsg.ACLResourceTypeTopic)
	}
	if n.flag() {
		return []string{acl.ClusterName}
	}
	return nil
}

// operations returns the listed operations, and those that the roles producer and consumer need on a type of resource.
func (n node) operations(t kmsg.ACLResourceType) (all []kmsg.ACLOperation) {
	for _, name := range n.texts() {
		operation, known := parseOperation(name)
		switch {
		case name == "producer" || name == "consumer":
			all = append(all, access.RoleOperations(t, name == "producer", name == "consumer")...)
		case !known:
			n.failf("%.100q is no operation; write read, write, create, delete, alter, describe, describe_configs, alter_configs, "+
				"all, or the role producer or consumer", name)
			return nil
		default:
			all = append(all, operation)
		}
	}
	if len(all) == 0 && !n.null() {
		n.failf("%s names no operation for the %s", n.name, resourceFields[t])
	}
	return all
}

// parseOperation takes describe_configs, describe-configs and DescribeConfigs. The client library lacks the newest operations.
func parseOperation(name string) (_ kmsg.ACLOperation, known bool) {
	joined := strings.NewReplacer("_", "", "-", "")
	for operation := acl.All; operation <= acl.TwoPhaseCommit; operation++ {
		if strings.EqualFold(joined.Replace(name), joined.Replace(operation.String())) {
			return kmsg.ACLOperation(operation), true
		}
	}
	return 0, false
}

// combine appends b once for each operation, name and host.
func (n node) combine(all []access.Binding, b access.Binding, operations []kmsg.ACLOperation, names, hosts []string) []access.Binding {
	if len(hosts) == 0 {
		hosts = []string{"*"}
	}
	for _, b.Name = range names {
		for _, b.Host = range hosts {
			for _, b.Operation = range operations {
				if err := b.ACL().Validate(); err != nil {
					n.failf("%v", err)
					return all
				}
				if !n.count() {
					return all
				}
				all = append(all, b)
			}
		}
	}
	return all
}

func (r *reader) readQuota(n node) {
	f := n.fields("user", "default_user", "client_id", "default_client_id", "ip", "default_ip", "limits", "absent")
	o := &Object{Absent: f.get("absent").flag()}
	for _, t := range access.EntityTypes {
		field := strings.ReplaceAll(t, "-", "_")
		switch name, isDefault := f.get(field), f.get("default_"+field).flag(); {
		case name.given() && isDefault:
			n.failf("a quota has either %s or default_%[1]s", field)
		case name.given() || isDefault:
			o.Entity = append(o.Entity, access.EntityPart{Type: t, Name: name.value(), Default: isDefault})
			if text := name.value(); text != "" && (t != "client-id" || strings.Contains(text, ", ")) { // a client id is any text
				name.checkName(false)
			}
		}
	}
	if len(o.Entity) == 0 || o.Absent == f.get("limits").given() {
		n.failf("a quota needs user, client_id, ip or one of their defaults, and either limits or absent: true")
		return
	}
	o.Key = QuotaKey(o.Entity)
	o.readRates(f.get("limits"))
	r.declare(n, o)
}

// checkAbsentUsers refuses a group or a quota that names a user who is declared absent.
func (r *reader) checkAbsentUsers() {
	for _, o := range r.objects.Of(Group, Quota) {
		for _, name := range o.Users() {
			if user := r.objects[Key{User, name}]; user != nil && user.Absent && !o.Absent {
				problem := o.Problemf("it names User:%.100s, who is declared absent at %s; leave one of the two out", name, user.At)
				problem.At.Line = cmp.Or(o.Lines["User:"+name], problem.At.Line)
				r.problems = append(r.problems, problem)
			}
		}
	}
}

// Users returns the members of a group, or the user of a quota.
func (o *Object) Users() (names []string) {
	if o.Kind == Group {
		for _, member := range slices.Sorted(maps.Keys(o.Settings)) {
			names = append(names, strings.TrimPrefix(member, "User:"))
		}
	}
	for _, part := range o.Entity {
		if part.Type == "user" && !part.Default {
			names = append(names, part.Name)
		}
	}
	return names
}

func (o *Object) readRates(rates node) {
	o.readSettings(rates)
	for name := range o.Settings {
		o.checkRate(rates, name)
	}
}

// checkRate checks a quota's value, and gives it the form of FormatRate.
func (o *Object) checkRate(n node, name string) {
	rate, err := strconv.ParseFloat(o.Settings[name], 64)
	n.line = o.Lines[name]
	if err == nil && rate == 0 { // Strimzi's CRD allows it, and its operator then fails
		n.failf("%.100s is \"0\", which Apache Kafka refuses too; write a number above 0, or leave it out for no limit of its own", name)
	} else if err != nil || !(rate > 0) || math.IsInf(rate, 0) {
		n.failf("%.100s is %.100q; write a number above 0, or leave it out; only byte rates have units", name, o.Settings[name])
	}
	o.Settings[name] = FormatRate(rate)
}

// FormatRate returns a quota's value as Object.Settings has it.
func FormatRate(rate float64) string { return strconv.FormatFloat(rate, 'f', -1, 64) }
