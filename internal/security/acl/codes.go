package acl

// ResourceType is the kind of resource that an ACL applies to. Its numbers are those of Kafka's protocol, as are those
// of Pattern, Operation and Permission.
type ResourceType int8

// The resource types. AnyResource is only for filters.
const (
	AnyResource ResourceType = iota + 1
	Topic
	Group
	Cluster
	TransactionalID
	DelegationToken
	User
	typesEnd
)

// ClusterName is the name of the one resource of the type Cluster.
const ClusterName = "kafka-cluster"

func (t ResourceType) String() string {
	return nameOf(int8(t), "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER")
}

func (t ResourceType) specific() bool { return t > AnyResource && t < typesEnd }

// Pattern says how a name is compared.
type Pattern int8

// The pattern types. AnyPattern and Match are only for filters.
const (
	AnyPattern Pattern = iota + 1 // the bindings with exactly this name, literal or prefixed
	Match                         // the bindings that apply to a resource of this name
	Literal
	Prefixed
)

func (p Pattern) String() string { return nameOf(int8(p), "ANY", "MATCH", "LITERAL", "PREFIXED") }

func (p Pattern) specific() bool { return p == Literal || p == Prefixed }

// Permission says whether a binding allows or denies.
type Permission int8

// The permission types. AnyPermission is only for filters.
const (
	AnyPermission Permission = iota + 1
	Deny
	Allow
)

func (p Permission) String() string { return nameOf(int8(p), "ANY", "DENY", "ALLOW") }

func (p Permission) specific() bool { return p == Deny || p == Allow }

// Operation is what a client does to a resource.
type Operation int8

// The operations. AnyOperation is only for filters. A binding with All applies to every operation.
const (
	AnyOperation Operation = iota + 1
	All
	Read
	Write
	Create
	Delete
	Alter
	Describe
	ClusterAction
	DescribeConfigs
	AlterConfigs
	IdempotentWrite
	CreateTokens
	DescribeTokens
	TwoPhaseCommit
	operationsEnd
)

func (o Operation) String() string {
	return nameOf(int8(o), "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
		"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT")
}

func (o Operation) specific() bool { return o > AnyOperation && o < operationsEnd }

// Allows reports whether allowing o allows an operation. For example, ALL allows READ, and READ allows DESCRIBE.
func (o Operation) Allows(other Operation) bool { return o == other || o == All || o.implies(other) }

// implies reports whether allowing o also allows another operation.
func (o Operation) implies(other Operation) bool {
	switch o {
	case Read, Write, Delete, Alter:
		return other == Describe
	case AlterConfigs:
		return other == DescribeConfigs
	default:
		return false
	}
}

// nameOf returns the name of a code. names starts with that of code 1.
func nameOf(code int8, names ...string) string {
	if code < 1 || int(code) > len(names) {
		return "UNKNOWN"
	}
	return names[code-1]
}
