package manifest

import (
	"cmp"
	"encoding/base64"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/security/acl"
)

// strimziState is what Strimzi's resources of all files have in common.
type strimziState struct {
	cluster   string // the label of the first resource that has one
	clusterAt Position
	secrets   map[string]fields // by name
	passwords []secretKey
}

// secretKey is where the password of a user would be, if the files have that Secret.
type secretKey struct {
	user        *Object
	secret, key string
}

// readResource reads a Kubernetes resource. A list may be at the top, as kubectl prints it.
func (r *reader) readResource(f fields, top bool) {
	kind, metadata := f.need("kind").text(), f.get("metadata").fields()
	switch {
	case strings.HasSuffix(kind, "List") && top:
		for _, item := range f.get("items").items() {
			r.readResource(item.fields(), false)
		}
	case kind == "Secret":
		if r.strimzi.secrets == nil {
			r.strimzi.secrets = map[string]fields{}
		}
		name := metadata.need("name").text()
		if first, repeated := r.strimzi.secrets[name]; repeated {
			f.failf("the Secret %.100s is given twice, first at %s", name, first.at())
		}
		r.strimzi.secrets[name] = f
	case !strings.EqualFold(kind, "KafkaTopic") && !strings.EqualFold(kind, "KafkaUser"):
		r.Notef("%s: the %.100s is skipped; only KafkaTopic and KafkaUser are applied.", f.at(), kind)
	case !strings.HasPrefix(f.need("apiVersion").text(), "kafka.strimzi.io/"):
		f.get("apiVersion").failf("this %s is not Strimzi's, whose apiVersion begins with kafka.strimzi.io/", kind)
	case !r.selects(metadata):
	case strings.EqualFold(kind, "KafkaTopic"):
		r.readKafkaTopic(f.fields("apiVersion", "kind", "metadata", "spec", "status"), metadata.need("name").text())
	default:
		r.readKafkaUser(f.fields("apiVersion", "kind", "metadata", "spec", "status"), metadata.need("name").text())
	}
}

// selects reports whether a resource is for this cluster, and Strimzi would act on it.
func (r *reader) selects(metadata fields) bool {
	annotations, label := metadata.get("annotations").fields(), metadata.get("labels").fields().get("strimzi.io/cluster")
	switch cluster := label.value(); {
	case r.StrimziCluster != "" && cluster != r.StrimziCluster:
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

func (r *reader) readKafkaTopic(f fields, name string) {
	spec := f.get("spec").fields("topicName", "partitions", "replicas", "config")
	o := &Object{Key: Key{Topic, cmp.Or(spec.get("topicName").text(), name)}}
	if topicpolicy.Exempt(o.Name) { // older operators made a resource of every topic
		r.Notef("%s: the internal topic %s is skipped.", f.at(), o.Name)
		return
	}
	o.readTopic(spec, "config")
	r.declare(f.node, o)
}

func (r *reader) readKafkaUser(f fields, name string) {
	spec := f.need("spec").fields("authentication", "authorization", "quotas", "template")
	if login := spec.get("authentication"); !login.null() {
		name = r.readAuthentication(login.fields("type", "password", "validityDays", "renewalDays"), name)
	}
	acls := &Object{Key: Key{ACLs, "User:" + name}}
	if given := spec.get("authorization"); !given.null() {
		authorization := given.fields("type", "acls")
		authorization.need("type").oneOf("simple")
		for _, rule := range authorization.get("acls").items() {
			acls.Bindings = rule.strimziACLs(acls.Bindings, acls.Name)
		}
	}
	acls.Bindings = access.Sorted(acls.Bindings)
	r.declare(f.node, acls)

	quotas := &Object{Key: QuotaKey(userEntity(name)), Entity: userEntity(name)}
	names := map[string]string{
		"producerByteRate": "producer_byte_rate", "consumerByteRate": "consumer_byte_rate",
		"requestPercentage": "request_percentage", "controllerMutationRate": "controller_mutation_rate",
	}
	for _, n := range spec.get("quotas").fields("producerByteRate", "consumerByteRate", "requestPercentage", "controllerMutationRate").all {
		if ours := names[n.name]; ours != "" {
			quotas.set(n, ours, n.value())
			quotas.checkRate(n, ours)
		}
	}
	r.declare(f.node, quotas)
}

// readAuthentication declares a SCRAM user, and returns the name by which the cluster knows the user.
func (r *reader) readAuthentication(f fields, name string) string {
	switch f.need("type").oneOf("scram-sha-512", "tls", "tls-external") {
	case "tls":
		if !r.ExternalTLS {
			f.get("type").failf("Strimzi would issue a certificate to the user %.100s, which chronik cannot. If the user has one for CN=%[1]s, "+
				"write tls-external or give --tls-external", name)
		}
		return "CN=" + name
	case "tls-external":
		return "CN=" + name
	}
	user := &Object{Key: Key{User, name}}
	user.set(f.get("type"), "SCRAM-SHA-512", "")
	from := secretKey{user, name, "password"} // the Secret that the operator generates
	if password := f.get("password"); password.given() {
		ref := password.fields("valueFrom").need("valueFrom").fields("secretKeyRef").need("secretKeyRef").fields("name", "key", "optional")
		from.secret, from.key = ref.need("name").text(), ref.need("key").text()
	}
	r.strimzi.passwords = append(r.strimzi.passwords, from)
	r.declare(f.node, user)
	return name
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
	if b.Type != kmsg.ACLResourceTypeCluster {
		names = resource.need("name").texts()
	}
	operations := f.get("operation") // the older of the two fields
	if operations.given() == f.get("operations").given() {
		n.failf("a rule needs either operations or operation")
		return all
	} else if !operations.given() {
		operations = f.get("operations")
	}
	return n.combine(all, b, operations.operations(b.Type), names, f.get("host").texts())
}

// finish gives the users the passwords of their Secrets.
func (s *strimziState) finish() {
	for _, from := range s.passwords {
		secret, ok := s.secrets[from.secret]
		if !ok {
			continue
		}
		if plain := secret.get("stringData").fields().get(from.key); plain.given() {
			from.user.Password.Text = plain.text()
			continue
		}
		encoded := secret.get("data").fields().need(from.key)
		password, err := base64.StdEncoding.DecodeString(encoded.text())
		if err != nil {
			encoded.failf("%.100s is not base64", from.key)
		}
		from.user.Password.Text = string(password)
	}
}
