package api

import (
	"math"

	"github.com/chronik/chronik/internal/acl"
)

// notAskedOperations stands for authorized operations that the client has not asked for.
const notAskedOperations = math.MinInt32

// operationsOf returns the operations that resources of a type have, as a set of bits.
func operationsOf(on acl.ResourceType) int32 {
	const common = 1<<acl.Describe | 1<<acl.DescribeConfigs | 1<<acl.AlterConfigs
	switch on {
	case acl.Topic:
		return common | 1<<acl.Read | 1<<acl.Write | 1<<acl.Create | 1<<acl.Delete | 1<<acl.Alter
	case acl.Group:
		return common | 1<<acl.Read | 1<<acl.Delete
	default:
		return common | 1<<acl.Create | 1<<acl.Alter | 1<<acl.ClusterAction | 1<<acl.IdempotentWrite
	}
}

// operations returns what the client may do with a resource, if it has asked (KIP-430). It learns
// nothing of one that it may not describe.
func (c call) operations(asked bool, on acl.ResourceType, name string) int32 {
	switch {
	case !asked:
		return notAskedOperations
	case !c.sees(acl.Describe, on, name):
		return 0
	}
	set := operationsOf(on)
	for op := acl.Read; op <= acl.IdempotentWrite; op++ {
		if set&(1<<op) != 0 && !c.sees(op, on, name) {
			set &^= 1 << op
		}
	}
	return set
}
