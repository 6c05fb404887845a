// Package nodes implements the systems that package comparison measures: one or three chronik or Apache Kafka processes with
// default settings, run by internal/tools/nodes/cluster. It also runs single nodes, with only TLS or with SASL, ACLs and
// quotas, to measure the cost of security.
//
// Measured works on any such cluster. It reads the nodes' resource use, limits their disks with cgroups, and measures start and
// failover times over one connection, without a client library. No goroutine outlives a call.
//
// Installing Kafka's jars from Maven Central needs a checkout of chronik, so the comparison is a tool for developers.
package nodes
