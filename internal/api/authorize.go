package api

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/wire"
)

// authorize decides on a request as a whole. Rights may have been granted by another node a moment
// ago, and clients take a denial for final, so the newest metadata has the last word.
func (c call) authorize(ctx context.Context, r kmsg.Request) error {
	if !c.guarded || c.quietly().checkWhole(r) == nil {
		return nil
	}
	return c.newest(ctx).checkWhole(r)
}

func (c call) checkWhole(kreq kmsg.Request) error {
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
		if c.h.Authorizer.AllowsAny(c.image.ACLs, c.subject(), acl.Write, acl.Topic) {
			return nil
		}
		return c.require(acl.IdempotentWrite, acl.Cluster, acl.ClusterName)
	case *kmsg.AddPartitionsToTxnRequest:
		if r.Version >= addTransactions { // in Kafka only brokers send these
			return c.require(acl.ClusterAction, acl.Cluster, acl.ClusterName)
		}
	}
	for _, needed := range c.rule().whole {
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

// check refuses a resource that the request names, unless the client has the right on it that the
// API's rule asks for.
func (c call) check(on acl.ResourceType, name string) error {
	if !c.guarded {
		return nil
	}
	op, needed := c.rule().forPart(on)
	if !needed {
		return nil
	}
	return c.checkRight(right{op, on}, name)
}

// shows reports whether a resource belongs into a list. What is left out is no denial.
func (c call) shows(on acl.ResourceType, name string) bool { return c.quietly().check(on, name) == nil }

func (c call) checkRight(needed right, name string) error {
	if op := c.rule().instead; op != 0 && c.sees(op, acl.Cluster, acl.ClusterName) {
		return nil
	}
	return c.require(needed.op, needed.on, name)
}

// require is may, with the error for the client.
func (c call) require(op acl.Operation, on acl.ResourceType, name string) error {
	if c.may(op, on, name) {
		return nil
	}
	code, kind := denialOf(on)
	if c.quiet {
		return code // nobody reads the words
	}
	// The name is left out: the client may know a topic only by its id.
	return wire.Errorf(code, "%s authorization failed. %s needs an ACL that allows %s.", kind, c.Conn.Principal, op)
}

// may reports whether the client has a right, and records a denial.
func (c call) may(op acl.Operation, on acl.ResourceType, name string) bool {
	allowed := c.sees(op, on, name)
	if !allowed && !c.quiet {
		c.recordDenial(right{op, on}, name)
	}
	return allowed
}

// sees is may, and records nothing.
func (c call) sees(op acl.Operation, on acl.ResourceType, name string) bool {
	return !c.guarded || c.h.Authorizer.Allows(c.image.ACLs, c.subject(), op, on, name)
}

// quietly is the same call, for a look whose denials the client does not get.
func (c call) quietly() call {
	c.quiet = true
	return c
}

// unguarded is the same call, for a handler that has checked another right than that of its rule.
func (c call) unguarded() call {
	c.guarded = false
	return c
}

func (c call) rule() *rule { return &c.h.byKey[c.Key].rule }

func (c call) subject() acl.Subject { return acl.Subject{Principal: c.Conn.Principal, Host: c.Conn.IP} }

// denialOf returns the code for a type of resource, and the word that Kafka's message begins with.
func denialOf(on acl.ResourceType) (*kerr.Error, string) {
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

// isTopicDenial tells a topic that the client may not use from one that is not there.
func isTopicDenial(err error) bool { return codeOf(err) == kerr.TopicAuthorizationFailed }
