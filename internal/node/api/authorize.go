package api

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// authorize checks the rights that a request needs as a whole. Another node may have granted a right a moment ago, and
// clients treat a denial as final, so a denial is checked again with the latest metadata.
func (c call) authorize(ctx context.Context, r kmsg.Request) error {
	if !c.aclsEnforced || c.quietly().checkRequestRights(r) == nil {
		return nil
	}
	return c.withCommittedImage(ctx).checkRequestRights(r)
}

// checkRequestRights checks the rights that the request needs as a whole, against the call's image.
func (c call) checkRequestRights(kreq kmsg.Request) error {
	switch r := kreq.(type) {
	case *kmsg.ProduceRequest:
		if !hasTransactionalBatch(r) {
			return nil
		}
		if r.TransactionID == nil {
			return errNoTransactionalID()
		}
	case *kmsg.InitProducerIDRequest:
		if r.TransactionalID != nil {
			break
		}
		if c.h.authorizer().AllowsAny(c.image.ACLs, withGroups(c.image, c.subject()), acl.Write, acl.Topic) {
			return nil
		}
		return c.require(acl.IdempotentWrite, acl.Cluster, acl.ClusterName)
	case *kmsg.UpdateFeaturesRequest:
		if q, ok := bucketjob.ParseRequest(r); ok && q.Job != "" { // only the client that has started the job knows its id
			return nil
		}
		if _, both := bucketjob.ParseRequest(r); !both && mirrorjob.OnlyDescribes(r) {
			return c.require(acl.Describe, acl.Cluster, acl.ClusterName)
		}
	case *kmsg.AddPartitionsToTxnRequest:
		if r.Version >= addPartitionsBatchedSince { // in Kafka only brokers send these
			return c.require(acl.ClusterAction, acl.Cluster, acl.ClusterName)
		}
	}
	for _, needed := range c.rule().perRequest {
		if err := c.checkRight(needed, resourceOf(kreq, needed.on)); err != nil {
			return err
		}
	}
	return nil
}

// hasTransactionalBatch looks at the records, since a request can leave its transactional id out.
func hasTransactionalBatch(r *kmsg.ProduceRequest) bool {
	for i := range r.Topics {
		for j := range r.Topics[i].Partitions {
			if batch, _, err := record.Split(r.Topics[i].Partitions[j].Records); err == nil && batch.Attributes().Transactional() {
				return true
			}
		}
	}
	return false
}

// resourceOf returns the name of the one resource of a type that a request is about.
func resourceOf(r kmsg.Request, on acl.ResourceType) string {
	switch on {
	case acl.Group:
		return groupOf(r)
	case acl.TransactionalID:
		return transactionalIDOf(r)
	default:
		return acl.ClusterName
	}
}

func groupOf(kreq kmsg.Request) string {
	switch r := kreq.(type) {
	case *kmsg.OffsetCommitRequest:
		return r.Group
	case *kmsg.JoinGroupRequest:
		return r.Group
	case *kmsg.HeartbeatRequest:
		return r.Group
	case *kmsg.LeaveGroupRequest:
		return r.Group
	case *kmsg.SyncGroupRequest:
		return r.Group
	case *kmsg.AddOffsetsToTxnRequest:
		return r.Group
	case *kmsg.TxnOffsetCommitRequest:
		return r.Group
	case *kmsg.AlterShareGroupOffsetsRequest:
		return r.GroupID
	case *kmsg.DeleteShareGroupOffsetsRequest:
		return r.GroupID
	case *kmsg.OffsetDeleteRequest:
		return r.Group
	case *kmsg.StreamsGroupHeartbeatRequest:
		return r.Group
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return r.Group
	case *kmsg.ShareFetchRequest:
		return *cmp.Or(r.GroupID, new(string))
	case *kmsg.ShareAcknowledgeRequest:
		return *cmp.Or(r.GroupID, new(string))
	case *kmsg.ShareGroupHeartbeatRequest:
		return r.GroupID
	}
	panic(fmt.Sprintf("BUG: %T names no group", kreq))
}

func transactionalIDOf(kreq kmsg.Request) string {
	switch r := kreq.(type) {
	case *kmsg.ProduceRequest:
		return *r.TransactionID
	case *kmsg.InitProducerIDRequest:
		return *r.TransactionalID
	case *kmsg.AddPartitionsToTxnRequest:
		return r.TransactionalID
	case *kmsg.AddOffsetsToTxnRequest:
		return r.TransactionalID
	case *kmsg.EndTxnRequest:
		return r.TransactionalID
	case *kmsg.TxnOffsetCommitRequest:
		return r.TransactionalID
	}
	panic(fmt.Sprintf("BUG: %T names no transactional id", kreq))
}

// check returns an authorization error unless the client has the right that the API's rule needs on a named resource.
func (c call) check(on acl.ResourceType, name string) error {
	if !c.aclsEnforced {
		return nil
	}
	op, needed := c.rule().forItem(on)
	if !needed {
		return nil
	}
	return c.checkRight(right{op, on}, name)
}

// mayList reports whether a resource may appear in a listing. Leaving one out is not recorded as a denial.
func (c call) mayList(on acl.ResourceType, name string) bool {
	return c.quietly().check(on, name) == nil
}

// checkRight is require, but also accepts the right on the cluster that the API's rule allows in place of all others.
func (c call) checkRight(needed right, name string) error {
	if op := c.rule().orCluster; op != 0 && c.hasRight(op, acl.Cluster, acl.ClusterName) {
		return nil
	}
	return c.require(needed.op, needed.on, name)
}

// require returns an authorization error if the client lacks a right, and records the denial.
func (c call) require(op acl.Operation, on acl.ResourceType, name string) error {
	if c.permits(op, on, name) {
		return nil
	}
	code, kind := authorizationErrorOf(on)
	if c.quiet {
		return code // the message would not be used
	}
	refusal := c.h.Refusal(c.image, c.subject(), op, on, name)
	refusal.Name = "" // the client may know a topic only by its id
	return wire.Errorf(code, "%s authorization failed. %s", kind, refusal)
}

// permits reports whether the client has a right, and records a denial.
func (c call) permits(op acl.Operation, on acl.ResourceType, name string) bool {
	allowed := c.hasRight(op, on, name)
	if !allowed && !c.quiet {
		c.recordDenial(right{op, on}, name)
	}
	return allowed
}

// hasRight reports whether the client has a right. It records nothing.
func (c call) hasRight(op acl.Operation, on acl.ResourceType, name string) bool {
	return !c.aclsEnforced || c.h.Allows(c.image, c.subject(), op, on, name)
}

// Allows reports whether a subject has a right. It looks up who.Listed itself, and records nothing.
func (h *Handler) Allows(image *meta.Image, who acl.Subject, op acl.Operation, on acl.ResourceType, name string) bool {
	return !h.enforcesACLs(image) || h.authorizer().Allows(image.ACLs, withGroups(image, who), op, on, name)
}

// withGroups returns a subject with the principal groups that list it in an image.
func withGroups(image *meta.Image, who acl.Subject) acl.Subject {
	who.Listed = image.Configs.GroupsOf(who.Principal)
	return who
}

// quietly returns a copy of the call that does not record denials, for checks whose result the client does not get.
func (c call) quietly() call {
	c.quiet = true
	return c
}

// withoutACLs returns a copy of the call that checks no ACLs, for a handler that has checked another right than its
// rule's.
func (c call) withoutACLs() call {
	c.aclsEnforced = false
	return c
}

func (c call) rule() *rule { return &c.h.byKey[c.Key].rule }

func (c call) subject() acl.Subject {
	return acl.Subject{Principal: c.Conn.Principal, Host: c.Conn.IP, Claim: c.Conn.Claim}
}

// authorizationErrorOf returns the code for a type of resource, and the word that Kafka's message begins with.
func authorizationErrorOf(on acl.ResourceType) (*kerr.Error, string) {
	switch on {
	case acl.Topic:
		return kerr.TopicAuthorizationFailed, "Topic"
	case acl.Group:
		return kerr.GroupAuthorizationFailed, "Group"
	case acl.TransactionalID:
		return kerr.TransactionalIDAuthorizationFailed, "Transactional Id"
	default:
		return kerr.ClusterAuthorizationFailed, "Cluster"
	}
}

// isTopicDenial distinguishes a topic that the client may not use from one that does not exist.
func isTopicDenial(err error) bool { return codeOf(err) == kerr.TopicAuthorizationFailed }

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

// authorizedOperations returns what the client may do with a resource, if it has asked for that (KIP-430). The set is
// empty for a resource that the client may not describe.
func (c call) authorizedOperations(asked bool, on acl.ResourceType, name string) int32 {
	switch {
	case !asked:
		return notAskedOperations
	case !c.hasRight(acl.Describe, on, name):
		return 0
	}
	set := operationsOf(on)
	for op := acl.Read; op <= acl.IdempotentWrite; op++ {
		if set&(1<<op) != 0 && !c.hasRight(op, on, name) {
			set &^= 1 << op
		}
	}
	return set
}
