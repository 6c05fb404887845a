// Package access serves the console's pages for users, ACLs and quotas. It explains their effects with packages acl and
// quota, the same code that the brokers use.
package access

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/security/acl"
)

// Routes returns the package's API routes.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("users", listUsers),
		endpoint.Post("users/password", setPassword),
		endpoint.Post("users/delete", deleteUser),
		endpoint.Get("users/groups", listGroups),
		endpoint.Post("users/groups/alter", alterGroup),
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

// done is the empty response to a change.
type done struct{}

// queryBody decodes the query parameter q as JSON. A preview is a GET that takes the same body as its change.
func queryBody[T any](c endpoint.Call) (T, error) {
	return endpoint.Decode[T]([]byte(c.Query.Get("q")))
}

// explainDenial turns a cluster authorization error into a message that names the missing ACL. Other errors are unchanged.
func explainDenial(err error, operation acl.Operation) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return endpoint.Forbidden("You need the permission %s on the cluster.", operation)
	}
	return err
}
