package manifest

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/security/acl"
)

const clusterLabel = "strimzi.io/cluster"

// strimziState is what Strimzi's resources of all files have in common.
type strimziState struct {
	cluster   string // the label of the first resource that has one
	clusterAt Position
	// matched is set if a resource is for Options.StrimziCluster, and others has the labels of those that are not.
	matched bool
	others  []string
	secrets secrets
	users   []scramUser
}

// scramUser says where the password of a KafkaUser would be, if the files have that Secret.
type scramUser struct {
	*Object
	home
	secret, key string // the Secret that it names, if any
	generated   string // status.secret
}

// selects reports whether a resource is for this cluster, and Strimzi would act on it.
func (r *reader) selects(metadata fields) bool {
	annotations, label := metadata.get("annotations").fields(), metadata.get("labels").fields().get(clusterLabel)
	cluster := label.value()
	r.strimzi.matched = r.strimzi.matched || cluster == r.StrimziCluster
	switch {
	case r.StrimziCluster != "" && cluster != r.StrimziCluster:
		r.strimzi.others = append(r.strimzi.others, cluster)
		r.Notef("%s: the resource is skipped, since it is for the cluster %.100q.", metadata.at(), cluster)
		return false
	case annotations.get("strimzi.io/managed").value() == "false" || annotations.get("strimzi.io/pause-reconciliation").value() == "true":
		r.Notef("%s: the resource is skipped, since its annotations make Strimzi ignore it.", metadata.at())
		return false
	case cluster == "":
	case r.strimzi.cluster == "":
		r.strimzi.cluster, r.strimzi.clusterAt = cluster, label.at()
	case cluster != r.strimzi.cluster:
		label.failf("this resource is for the cluster %.100q, and that at %s for %.100q; choose one with --strimzi-cluster",
			cluster, r.strimzi.clusterAt, r.strimzi.cluster)
		return false
	}
	return true
}

func (r *reader) readKafkaTopic(f, metadata fields) {
	spec := f.get("spec").fields("topicName", "partitions", "replicas", "config")
	o := &Object{Key: Key{Topic, cmp.Or(spec.get("topicName").oneName(false), metadata.need("name").oneName(false))}}
	if topicpolicy.Exempt(o.Name) { // older operators made a resource of every topic
		r.Notef("%s: the internal topic %s is skipped.", f.at(), o.Name)
		return
	}
	o.readTopic(spec, "config")
	r.declare(f.node, o)
}

func (r *reader) readKafkaUser(f, metadata fields) {
	spec, name := f.need("spec").fields("authentication", "authorization", "quotas", "template"), metadata.need("name").oneName(false)
	user := &Object{Key: Key{User, name}, Login: WithoutPassword, KafkaUser: name}
	if login := spec.get("authentication"); login.null() {
		r.imply(f.node, user)
	} else {
		r.readAuthentication(login.fields("type", "password", "validityDays", "renewalDays"),
			scramUser{Object: user, home: homeOf(metadata), generated: f.get("status").fields().get("secret").value()})
	}
	acls := &Object{Key: Key{ACLs, "User:" + user.Name}}
	if given := spec.get("authorization"); !given.null() {
		authorization := given.fields("type", "acls")
		authorization.need("type").oneOf("simple")
		for _, rule := range authorization.get("acls").items() {
			acls.Bindings = rule.strimziACLs(acls.Bindings, acls.Name)
		}
	}
	acls.Bindings = access.Sorted(acls.Bindings)
	r.declare(f.node, acls)

	quotas := &Object{Key: QuotaKey(UserEntity(user.Name)), Entity: UserEntity(user.Name)}
	names := map[string]string{
		"producerByteRate": "producer_byte_rate", "consumerByteRate": "consumer_byte_rate",
		"requestPercentage": "request_percentage", "controllerMutationRate": "controller_mutation_rate",
	}
	for _, n := range spec.get("quotas").fields("producerByteRate", "consumerByteRate", "requestPercentage", "controllerMutationRate").all {
		if ours := names[n.name]; ours != "" && !n.null() {
			quotas.set(n, ours, n.numberText())
			quotas.checkRate(n, ours)
		}
	}
	r.declare(f.node, quotas)
}

// readAuthentication declares a user with its way of logging in.
func (r *reader) readAuthentication(f fields, user scramUser) {
	switch f.need("type").oneOf("scram-sha-512", "tls", "tls-external") {
	case "tls":
		if !r.ExternalTLS {
			f.get("type").failf("Strimzi would issue a certificate to the user %.100s, which chronik cannot. If the user has one for CN=%[1]s, "+
				"write tls-external or give --tls-external", user.Name)
		}
		fallthrough
	case "tls-external":
		user.Name, user.Login = "CN="+user.Name, ByCertificate
	default:
		user.Login = ByPassword
		user.set(f.get("type"), "SCRAM-SHA-512", "")
		if password := f.get("password"); password.given() {
			ref := password.fields("valueFrom").need("valueFrom").fields("secretKeyRef").need("secretKeyRef").fields("name", "key", "optional")
			user.secret, user.key = ref.need("name").text(), ref.need("key").text()
		}
		r.strimzi.users = append(r.strimzi.users, user)
	}
	r.declare(f.node, user.Object)
}

func (n node) strimziACLs(all []access.Binding, principal string) []access.Binding {
	f := n.fields("type", "resource", "host", "operation", "operations")
	resource := f.need("resource").fields("type", "name", "patternType")
	b := access.Binding{Principal: principal, Permission: kmsg.ACLPermissionTypeAllow, Pattern: kmsg.ACLResourcePatternTypeLiteral}
	if f.get("type").oneOf("allow", "deny") == "deny" {
		b.Permission = kmsg.ACLPermissionTypeDeny
	}
	if resource.get("patternType").oneOf("literal", "prefix") == "prefix" {
		b.Pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	b.Type, _ = kmsg.ParseACLResourceType(resource.need("type").oneOf("topic", "group", "cluster", "transactionalId")) // it knows these
	names := []string{acl.ClusterName}
	if b.Type == kmsg.ACLResourceTypeCluster {
		b.Pattern = kmsg.ACLResourcePatternTypeLiteral // Strimzi ignores its name and pattern
	} else {
		names = resource.need("name").names(false)
		resource.get("name").checkDeniedNames(b)
	}
	f.get("host").checkDeniedHosts(b)
	operations := f.get("operation") // the older of the two fields
	if operations.given() == f.get("operations").given() {
		n.failf("a rule needs either operations or operation; Strimzi too refuses one with both")
		return all
	} else if !operations.given() {
		operations = f.get("operations")
	}
	return n.combine(all, b, operations.operations(b.Type), names, f.get("host").names(false))
}

// findPasswords gives each user the password of the Secret that it names, or else of the one that Strimzi has generated for it.
// The name of that is the user's, after the operator's secretPrefix.
func (s *strimziState) findPasswords() {
	isUser := map[string]bool{}
	for _, u := range s.users {
		isUser[u.Name] = true
	}
	for _, u := range s.users {
		if own, found := u.choose(s.secrets.byName[u.secret]); found {
			u.Password.Text = own.password(u.key)
			continue
		}
		// With the prefix kafka-, the Secret kafka-ui is that of the user ui.
		namesakes := slices.DeleteFunc(slices.Clone(s.secrets.byName[u.Name]), func(other secret) bool {
			return isUser[other.user] || u.secret != "" // a user that names a Secret gets no password from an unlabelled one
		})
		for _, candidates := range [][]secret{s.secrets.byName[u.generated], s.secrets.byUser[u.Name], namesakes} {
			if generated, found := u.choose(candidates); found {
				u.Password.Text = generated.password("password")
				break
			}
		}
	}
}
