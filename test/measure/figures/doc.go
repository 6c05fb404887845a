// Package figures measures basic figures of one node and of three: the time from start to the first acknowledged record,
// idle memory and CPU time, memory per connection, the throughput of offset commits, and the gap when a leader is killed
// (test/failover measures that in detail, with real clients). RunSchemas measures the schema registry, and what it costs
// a topic to check its records. Each figure is measured several times, on new processes with
// empty directories, and printed with its minimum, median and maximum. No figure makes the run fail.
//
// The package imports nothing of the broker.
package figures
