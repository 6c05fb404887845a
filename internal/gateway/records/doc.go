// Package records produces and reads records over HTTP. It produces by the routes of Confluent's REST Proxy, v2 and v3,
// and reads by partition and offset, so any node can answer any request. openapi.json describes the routes.
//
// It is a Kafka client of its own cluster, on connections that have the caller's name and address (package forward). So
// ACLs, quotas, the audit log and a topic's validation apply as they do to any client.
//
// A connection that a node has not accepted as the caller's is never used. Package producer writes the records, and has the
// invariants of that.
//
// A request has a Kafka client to itself. Users share the clients and the memory by package memory. Clients are closed a
// minute after their last use, and then nothing runs.
package records
