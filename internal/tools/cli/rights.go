package cli

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/security/acl"
)

// rightsWait bounds the question about rights, which only adds to an error.
const rightsWait = 2 * time.Second

// Need is a right that a command needs.
type Need struct {
	Operation acl.Operation
	On        acl.ResourceType
	// Names returns the resources that a parsed command line names.
	Names func(*cobra.Command) []string
	// OrCluster says that the operation on the cluster will do as well.
	OrCluster bool
}

// Needs declares the rights that a command needs, so that a refusal names those that the user lacks. The error alone cannot:
// a producer without WRITE is refused DESCRIBE on its topic, or IDEMPOTENT_WRITE on the cluster, and gets only a code.
func (e *Env) Needs(c *cobra.Command, needs ...Need) {
	if e.needs == nil {
		e.needs = make(map[*cobra.Command][]Need)
	}
	e.needs[c] = append(e.needs[c], needs...)
}

// noteMissingRights follows a command's error. If ACLs have caused it, it says which rights the user lacks, and how to get them.
func (e *Env) noteMissingRights(ctx context.Context, c *cobra.Command, err error) {
	text := strings.ToLower(err.Error()) // many commands keep only the text of an error
	refused := strings.Contains(text, "authorization_failed") || strings.Contains(text, "authorization failed")
	if e.cluster.open == nil || !refused && (len(e.needs[c]) == 0 || !errors.As(err, new(exitError))) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(rightsWait, e.Timeout()))
	defer cancel()
	report := nodeinfo.Request{Rights: &nodeinfo.RightsQuery{Needed: rightsOf(c, e.needs[c])}}.Report(ctx, e.cluster.open.Seed())
	if report == nil || report.Rights == nil { // the node cannot tell, as with Kafka
		return
	}
	refusals := refusalsOf(report.Rights, e.needs[c])
	for _, r := range refusals {
		e.Notef("%s", r.Advice("\n  "))
	}
	if refused && len(refusals) == 0 {
		e.Notef("The node that refused %s names the right and the remedy in its log, in a line \"Access denied\".", report.Rights.Principal)
	}
}

// rightsOf returns the rights to ask about. Clients look a resource up before they use it, so a denial of DESCRIBE stops them too.
func rightsOf(c *cobra.Command, needs []Need) (all []nodeinfo.Right) {
	add := func(op acl.Operation, on acl.ResourceType, name string) {
		if r := (nodeinfo.Right{Operation: int8(op), Type: int8(on), Name: name}); !slices.Contains(all, r) && len(all) < nodeinfo.RightsMax {
			all = append(all, r)
		}
	}
	for _, n := range needs {
		if n.OrCluster {
			add(n.Operation, acl.Cluster, acl.ClusterName)
		}
		for _, name := range n.Names(c) {
			add(n.Operation, n.On, name)
			if n.On != acl.Cluster && n.Operation.Allows(acl.Describe) {
				add(acl.Describe, n.On, name)
			}
		}
	}
	return all
}

// refusalsOf returns the lacking rights that are worth naming: not one that another of them includes, or that a right on the
// cluster stands in for.
func refusalsOf(answer *nodeinfo.Rights, needs []Need) (all []acl.Refusal) {
	host, _ := netip.ParseAddr(answer.Host) // without one, the advice names no host
	for _, l := range answer.Lacking {
		r := acl.Refusal{
			Principal: answer.Principal, Host: host, Operation: acl.Operation(l.Operation), On: acl.ResourceType(l.Type), Name: l.Name,
			Cause: acl.Cause(l.Cause),
		}
		orCluster := slices.ContainsFunc(needs, func(n Need) bool { return n.OrCluster && n.Operation == r.Operation })
		clusterLacks := slices.ContainsFunc(answer.Lacking, func(other nodeinfo.LackingRight) bool {
			return other.Type == int8(acl.Cluster) && other.Operation == l.Operation
		})
		included := slices.ContainsFunc(all, func(other acl.Refusal) bool {
			return other.On == r.On && other.Name == r.Name && other.Operation.Allows(r.Operation) &&
				(r.Cause != acl.MatchingDeny || other.Cause == acl.MatchingDeny)
		})
		if !included && (!orCluster || r.On != acl.Cluster && clusterLacks) {
			all = append(all, r)
		}
	}
	return all
}
