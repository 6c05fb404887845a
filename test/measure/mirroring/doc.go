// Package mirroring measures a chronik mirror beside MirrorMaker 2. Both copy from one Apache Kafka node into a new cluster:
// chronik into its own nodes, MirrorMaker into Kafka's.
//
//   - The source, MirrorMaker and its target are warmed together, and keep running for all their figures.
//   - Throughput and CPU time are those of copying a backlog, without its first tenth, so that no start counts. The CPU time
//     is that of the target's nodes and of MirrorMaker.
//   - For the far source, a proxy adds 50 ms to each request. It does not model TCP's windows.
//   - Lag is the time from a producer's call at the source until a consumer of the target has the record.
//   - The pause at a promotion lasts from the source's last acknowledgement until each partition has taken a write at the target.
//
// Each topic is read back from both sides. Only a difference decides the exit code, because machines differ.
package mirroring
