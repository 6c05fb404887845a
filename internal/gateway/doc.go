// Package gateway is the folder for what a node serves to users over HTTP.
//
//   - console is the web console, and records produces and reads at http.addr.
//   - login and oidc connect a user to the cluster, and forward tells the nodes who that is.
//   - body bounds what requests may send, and memory what each user's requests may hold.
//
// A gateway is a Kafka client of its own cluster, logged in as the user, and imports none of a node's components. So
// ACLs, quotas and the audit log apply to it without further code (ADR 29).
//
// The package itself has no code.
package gateway
