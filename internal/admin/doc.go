// Package admin is the HTTP server of the admin listener: metrics, health and
// readiness, what the node knows of partitions, groups and the metadata quorum, and Go's
// profiles. It shows, and changes nothing; docs/metrics.md says what is where. Browsers are handed
// to the Console, which has rules of its own.
//
// The pages may ask for a certificate or a token; health and readiness tell anybody their
// status. By default they ask for nothing, and the listener is on loopback. Limits bound what a
// stranger can hold: connections, headers, and the time that a request and its answer may take.
//
// Run owns a goroutine a listener and one a connection, and returns when they have
// ended. What a page shows is made when it is asked for, out of snapshots; nothing
// is kept, and idle it does nothing. There is one lock, for the number of
// running profiles that cost something.
package admin
