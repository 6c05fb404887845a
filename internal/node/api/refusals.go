package api

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/platform/tokens"
	"github.com/chronik/chronik/internal/security/acl"
)

// What a client and the node's log are told about a right that the client lacks.

// refusal says why a subject lacks a right.
func (h *Handler) refusal(image *meta.Image, who acl.Subject, op acl.Operation, on acl.ResourceType, name string) acl.Refusal {
	r := acl.Refusal{Principal: who.Principal.String(), Host: who.Host, Operation: op, On: on, Name: name, Cause: acl.NoAllow}
	if h.authorizer().Denies(image.ACLs, withGroups(image, who), op, on, name) {
		r.Cause = acl.MatchingDeny
	}
	return r
}

// Refusal says why a subject lacks a right, as far as the subject may learn that. A DENY on a name suggests that the resource
// exists, so the cause is only for those who may describe the resource, or list the ACLs.
func (h *Handler) Refusal(image *meta.Image, who acl.Subject, op acl.Operation, on acl.ResourceType, name string) acl.Refusal {
	r := h.refusal(image, who, op, on, name)
	if on != acl.Cluster && !h.Allows(image, who, acl.Describe, on, name) &&
		!h.Allows(image, who, acl.Describe, acl.Cluster, acl.ClusterName) {
		r.Cause = acl.Undisclosed
	}
	return r
}

// reportRights tells the client which of some rights it lacks. Asking is no denial.
func (c call) reportRights(q *nodeinfo.RightsQuery) *nodeinfo.Rights {
	answer := &nodeinfo.Rights{Principal: c.Conn.Principal.String(), Host: c.Conn.IP.String()}
	for _, needed := range q.Needed[:min(len(q.Needed), nodeinfo.RightsMax)] {
		if op, on := acl.Operation(needed.Operation), acl.ResourceType(needed.Type); !c.hasRight(op, on, needed.Name) {
			cause := c.h.Refusal(c.image, c.subject(), op, on, needed.Name).Cause
			answer.Lacking = append(answer.Lacking, nodeinfo.LackingRight{Right: needed, Cause: int8(cause)})
		}
	}
	return answer
}

// logRefusal writes a denial to the node's log, with the command that mends it.
func (h *Handler) logRefusal(e audit.Event, r acl.Refusal) {
	reason, remedy := r.String(), r.Command()
	var others []any
	instead := func(field string, op acl.Operation) {
		wider := r
		wider.Operation = op
		if command := wider.Command(); command != "" {
			others = append(others, field, command)
		}
	}
	// Producers and consumers first fail at a right that is not the one to grant.
	switch {
	case r.Operation == acl.IdempotentWrite:
		reason, remedy = r.Principal+" may write to no topic, so it cannot start an idempotent producer. "+
			"It needs an ACL that allows WRITE on its topic, and none that denies it.", ""
	case r.Operation != acl.Describe || r.Cause == acl.MatchingDeny:
	case r.On == acl.Topic:
		reason += " A producer needs WRITE instead, and a consumer READ. Both include DESCRIBE."
		instead("remedy_for_producer", acl.Write)
		instead("remedy_for_consumer", acl.Read)
	case r.On == acl.Group:
		reason += " A member of the group needs READ instead, which includes DESCRIBE."
		instead("remedy_for_consumer", acl.Read)
	case r.On == acl.TransactionalID:
		reason += " A producer needs WRITE instead, which includes DESCRIBE."
		instead("remedy_for_producer", acl.Write)
	}
	attributes := []any{
		"principal", e.Principal, "address", e.Address, "request", e.Request, "operation", e.Operation,
		"resource", change.Truncate(e.Resource), "reason", reason,
	}
	if remedy != "" {
		attributes = append(attributes, "remedy", remedy)
	}
	h.Logger.Info("Access denied", append(attributes, others...)...)
}

// The limits of the lines that denials cause in the node's log: how many at once, and the time for each further one. A user's
// limit is the lower, so that one user's flood does not hide the denials of the others.
const (
	userRefusalsBurst, userRefusalCost = 20, 10 * time.Second
	nodeRefusalsBurst, nodeRefusalCost = 100, time.Second
	// refusalRepeatPause is the time until the same denial is logged again. Clients retry many times a second.
	refusalRepeatPause = time.Minute
)

// refusalLimiter chooses the denials that the node's log gets. Its tables are indexed by hashes, so their size is fixed.
type refusalLimiter struct {
	mu     sync.Mutex
	logged [256]struct {
		hash uint64
		at   time.Time
	}
	users [256]tokens.Bucket
	node  tokens.Bucket
}

// admits reports whether to log a denial. user and denial are hashes of the principal, and of it with the right.
func (l *refusalLimiter) admits(user, denial uint64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	last, ofUser := &l.logged[denial%uint64(len(l.logged))], &l.users[user%uint64(len(l.users))]
	if last.hash == denial && now.Sub(last.at) < refusalRepeatPause || ofUser.Delay(now) > 0 || l.node.Delay(now) > 0 {
		return false
	}
	last.hash, last.at = denial, now
	ofUser.Credit, l.node.Credit = (userRefusalsBurst-1)*userRefusalCost, (nodeRefusalsBurst-1)*nodeRefusalCost
	ofUser.SpendTime(userRefusalCost, now)
	l.node.SpendTime(nodeRefusalCost, now)
	return true
}

// logsDenial reports whether the node's log gets a denial.
func (d *denials) logsDenial(who acl.Subject, denied right, name string) bool {
	type denial struct {
		user uint64
		right
		name string
	}
	user := maphash.Comparable(d.seed, who.Principal)
	return d.limiter.admits(user, maphash.Comparable(d.seed, denial{user, denied, name}), time.Now())
}
