// Package many measures three nodes with 10,000 partitions of three replicas each: the time to create them, their idle cost,
// the failover when a node is killed, the time until it rejoins all ISRs, and a clean shutdown. One cluster goes through all
// steps. Each prints its duration, the nodes' CPU time and its goal. The run fails only if a step fails or an acknowledged
// record is not read back.
//
// The package imports nothing of the broker.
package many
