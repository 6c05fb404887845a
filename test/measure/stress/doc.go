// Package stress puts three chronik or Apache Kafka nodes under extreme loads: many partitions, producers or connections,
// consumers that read from disk or stall, large records, more data in flight than memory holds, and TLS. Each workload has
// its own cluster, and prints its figures.
//
// With -tiering it compares tiered storage instead (tiering*.go): Kafka and chronik on a directory, and chronik on MinIO,
// near and far. The figures go into one table.
//
// Loads are comparison.Shapes, which the driver of chronik-bench compare warms up and measures (load.go). Kafka keeps running
// between the loads of a workload.
//
// Only guarantees decide the exit code: every acknowledged record is read back, no node dies, and no node logs an error.
// Goals for the figures are printed but decide nothing, because machines differ.
package stress
