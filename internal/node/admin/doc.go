// Package admin is the HTTP server of the admin listener. It serves metrics, health and readiness, the node's view of
// partitions, groups and the metadata quorum, and Go's profiles; docs/reference/metrics.md lists the pages. All of them
// are read-only. Requests of browsers go to the Console, which has its own rules.
//
// The pages can require a certificate or a token; the status codes of health and readiness are open to anybody. By
// default nothing is required, and the listener is on loopback, where it refuses a browser's foreign Host. With security
// on, other machines get only health and metrics without credentials. Connections, headers and the time of a request are
// limited.
//
// Package httpserver has the connections and their goroutines. Pages are built from snapshots on request; nothing is
// cached, and nothing runs while the server is idle. The only lock guards the number of running contention profiles.
package admin
