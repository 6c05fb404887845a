package acl

// ResourceType is a kind of thing that rights are given on. Its numbers are those of the protocol,
// as are those of Pattern, Operation and Permission.
type ResourceType int8

// AnyResource is for filters alone.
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

// AnyPattern and Match are for filters alone.
const (
	AnyPattern Pattern = iota + 1 // the bindings with this very name, literal or prefixed
	Match                         // the bindings that bear on a resource of this name
	Literal
	Prefixed
)

func (p Pattern) String() string { return nameOf(int8(p), "ANY", "MATCH", "LITERAL", "PREFIXED") }

func (p Pattern) specific() bool { return p == Literal || p == Prefixed }

// Permission says whether a binding gives a right or takes it.
type Permission int8

// AnyPermission is for filters alone.
const (
	AnyPermission Permission = iota + 1
	Deny
	Allow
)

func (p Permission) String() string { return nameOf(int8(p), "ANY", "DENY", "ALLOW") }

func (p Permission) specific() bool { return p == Deny || p == Allow }

// Operation is what somebody does to a resource.
type Operation int8

// AnyOperation is for filters alone. A binding with All is of every operation.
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

// implies reports whether the right to o brings that to another operation with it.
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

// nameOf picks among the names of the codes from 1 on.
func nameOf(code int8, names ...string) string {
	if code < 1 || int(code) > len(names) {
		return "UNKNOWN"
	}
	return names[code-1]
}
