// Package access serves the console's users, ACLs and quotas. It explains them with packages acl and
// quota, by which the brokers decide.
package access

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/console/endpoint"
)

// Routes are the area's endpoints.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("users", listUsers),
		endpoint.Post("users/password", setPassword),
		endpoint.Post("users/delete", deleteUser),
		endpoint.Get("acls", listACLs),
		endpoint.Get("acls/policy", showPolicy),
		endpoint.Get("acls/check", checkRight),
		endpoint.Get("acls/preview", previewACLs),
		endpoint.Post("acls/alter", alterACLs),
		endpoint.Get("quotas", listQuotas),
		endpoint.Get("quotas/check", checkQuotas),
		endpoint.Get("quotas/preview", previewQuota),
		endpoint.Post("quotas/alter", alterQuota),
	}
}

// done is the answer to a change.
type done struct{}

// asked reads the query's parameter q, which is JSON: a preview takes the very body of its change.
func asked[T any](c endpoint.Call) (T, error) { return endpoint.Decode[T]([]byte(c.Query.Get("q"))) }

// needs names the right that a denial is for. Other errors stay as they are.
func needs(err error, operation acl.Operation) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return endpoint.Forbidden("You need the right %s on the cluster.", operation)
	}
	return err
}
