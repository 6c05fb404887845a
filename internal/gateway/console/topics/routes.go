// Package topics serves the console's pages that list, create, expand, trim, delete and undelete topics.
//
// Only a trim needs the partitions' leaders. All else asks the console's own node, which forwards changes to the controller
// and applies them before it answers. So the next view shows them, and a hanging node delays no list. The package keeps
// nothing between calls, and starts no goroutines.
package topics

import "github.com/chronik/chronik/internal/gateway/console/endpoint"

// Routes returns the package's API routes.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("topics", list),
		endpoint.Get("topics/retention", listRetention),
		endpoint.Get("topics/policies", listPolicies),
		endpoint.Get("topics/deleted", listDeleted),
		endpoint.Get("topic", describe),
		endpoint.Get("topic/delete-preview", previewDeletion),
		endpoint.Get("topic/trim-preview", previewTrim),
		endpoint.Post("topic/trim", applyTrim),
		endpoint.Post("topic/create", create),
		endpoint.Post("topic/add-partitions", addPartitions),
		endpoint.Post("topic/delete", remove),
		endpoint.Post("topic/undelete", undelete),
	}
}
