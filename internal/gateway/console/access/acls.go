package access

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/security/acl"
)

// rule is an ACL in JSON, with Kafka's names instead of numeric codes.
type rule struct {
	Type       string `json:"type"`
	Name       string `json:"name"`
	Pattern    string `json:"pattern"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Permission string `json:"permission"`
}

func rulesOf(all []acl.Binding) []rule {
	rules := make([]rule, len(all))
	for i, b := range all {
		rules[i] = rule{b.Type.String(), b.Name, b.Pattern.String(), b.Principal, b.Host, b.Operation.String(), b.Permission.String()}
	}
	return rules
}

// binding converts the rule. The result may be invalid.
func (r rule) binding() acl.Binding {
	return acl.Binding{
		Type: codeOf[acl.ResourceType](r.Type), Name: r.Name, Pattern: codeOf[acl.Pattern](r.Pattern),
		Principal: access.Principal(r.Principal),
		Host:      cmp.Or(r.Host, "*"), Operation: codeOf[acl.Operation](r.Operation), Permission: codeOf[acl.Permission](r.Permission),
	}
}

type code interface {
	~int8
	String() string
}

// codeOf returns the code with the given name, or 0, which is never valid.
func codeOf[T code](name string) T {
	for c := T(1); c.String() != T(0).String(); c++ {
		if c.String() == name {
			return c
		}
	}
	return 0
}

func findACLs(ctx context.Context, c endpoint.Call, filters ...access.Binding) (all []acl.Binding, _ error) {
	found, err := access.FindACLs(ctx, c.Cluster.Broker(c.Node), filters)
	for _, b := range found {
		all = append(all, b.ACL())
	}
	return all, explainDenial(err, acl.Describe)
}

// filtersOfTopic select the ACLs that apply to a topic: by its name, by a prefix, by the wildcard, and those on the cluster that
// allow creating or deleting any topic.
func filtersOfTopic(name string) []access.Binding {
	own := access.AnyACL()
	own.Type, own.Name, own.Pattern = kmsg.ACLResourceTypeTopic, name, kmsg.ACLResourcePatternTypeMatch
	filters := []access.Binding{own}
	for _, operation := range []kmsg.ACLOperation{kmsg.ACLOperationCreate, kmsg.ACLOperationDelete, kmsg.ACLOperationAll} {
		f := access.AnyACL()
		f.Type, f.Operation, f.Permission = kmsg.ACLResourceTypeCluster, operation, kmsg.ACLPermissionTypeAllow
		filters = append(filters, f)
	}
	return filters
}

type listedRule struct {
	rule
	// Warning says why the ACL can never match.
	Warning string `json:"warning,omitempty"`
}

type aclList struct {
	Enforced bool         `json:"enforced"`
	ACLs     []listedRule `json:"acls"`
}

// listACLs lists all ACLs, or those that apply to the query's topic.
func listACLs(ctx context.Context, c endpoint.Call) (aclList, error) {
	filters := []access.Binding{access.AnyACL()}
	if topic := c.Query.Get("topic"); topic != "" {
		filters = filtersOfTopic(topic)
	}
	all, err := findACLs(ctx, c, filters...)
	if errors.Is(err, kerr.SecurityDisabled) {
		return aclList{false, []listedRule{}}, nil
	}
	listed := make([]listedRule, len(all))
	for i, r := range rulesOf(all) {
		listed[i] = listedRule{r, access.Unmatchable(all[i])}
	}
	return aclList{true, listed}, err
}

// aclChange adds or removes one ACL, or adds those of a role on the rule's topic.
type aclChange struct {
	rule
	Remove bool   `json:"remove"`
	Role   string `json:"role"` // producer, consumer, or none
	// With is a producer's transactional id or a consumer's group, if it has one.
	With string `json:"with"`
}

// bindings returns the ACLs of the change. It validates them, so that none can act as a filter that deletes more than itself.
func (change aclChange) bindings() (all []acl.Binding, _ error) {
	b := change.binding()
	if change.Role == "" {
		all = append(all, b)
	} else {
		other, ok := map[string]acl.ResourceType{"producer": acl.TransactionalID, "consumer": acl.Group}[change.Role]
		if !ok || change.Remove {
			return nil, endpoint.Invalid("The role is producer or consumer, and its ACLs are removed one by one.")
		}
		b.Type, b.Permission = acl.Topic, acl.Allow
		all = change.ofRole(b)
		b.Type, b.Name = other, change.With
		if b.Name != "" {
			all = append(all, change.ofRole(b)...)
		}
	}
	for _, b := range all {
		if err := b.Validate(); err != nil {
			return nil, endpoint.Invalid("%w", err)
		}
	}
	return all, nil
}

func (change aclChange) ofRole(b acl.Binding) (all []acl.Binding) {
	for _, operation := range access.RoleOperations(kmsg.ACLResourceType(b.Type), change.Role == "producer", change.Role == "consumer") {
		b.Operation = acl.Operation(operation)
		all = append(all, b)
	}
	return all
}

func alterACLs(ctx context.Context, c endpoint.Call, change aclChange) (done, error) {
	all, err := change.bindings()
	if err != nil {
		return done{}, err
	}
	var sent []access.Binding
	for _, b := range all {
		sent = append(sent, access.BindingOf(b))
	}
	send := access.CreateACLs
	if change.Remove {
		send = access.DeleteACLs
	}
	_, err = send(ctx, c.Cluster.Broker(c.Node), sent)
	return done{}, explainDenial(err, acl.Alter)
}
