//go:build linux

package faults

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/history"
)

// hasACLs reports whether the run's brokers enforce ACLs, of which its dedicated controllers' settings say nothing. A cluster with
// ACLs needs a secret between its nodes.
func (r *result) hasACLs() bool { return r.plan.Controllers > 0 && r.hasSecret() }

// aclSettings returns the settings for that. The clients may do all that no ACL speaks of.
func (r *result) aclSettings() []string {
	if !r.hasACLs() {
		return nil
	}
	return []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true"}
}

// tryForbidden checks that an ACL holds for a request that the controller would carry out.
func (o *operator) tryForbidden(ctx context.Context, _ *rand.Rand) {
	if !o.hasACLs {
		return
	}
	err := o.record(history.Op{Kind: history.Operate, Value: "forbidden request"}, func() error { return o.admin.TryForbidden(ctx) })
	if errors.Is(err, admin.ErrACLIgnored) {
		o.aclErr = err
	}
}
