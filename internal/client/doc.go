// Package client is how our own programs reach a cluster: chronik, chronik-server's commands for
// running clusters, chronik-bench, and what measures clusters. Nothing of it knows the broker.
//
// Flags and Options say where a cluster is, and with which TLS and login it is reached. Open returns a
// Cluster, which takes administrative requests and, by kmsg, any other; where nobody answers
// as a broker does, it finds out what is wrong with each address. A Cluster may be used
// concurrently, until it is closed.
//
// Ask and Route speak over connections of their own, for a tool that measures a broker: a client
// library connects, asks for versions and waits between tries when it sees fit. A Route
// belongs to one goroutine. No goroutine outlives the call that starts it, but those of a
// Cluster.
package client
