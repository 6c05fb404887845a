// Package failover measures how long clients wait when a node dies, is paused or restarts: the longest gap between two
// acknowledgements of a client that produces every few milliseconds with acks=all, and the time until a topic can be
// created.
//
// It runs three chronik or Apache Kafka nodes. Each trial creates a topic whose leader suits the kind of fault, injects the
// fault, and waits until all replicas are in the ISR again. Every topic is later read back and compared with the
// acknowledgements. The times are printed next to their goals. The run fails only if a record is lost, duplicated or out of
// order, or if the cluster does not recover.
//
// Kafka is warmed before the first trial, and again after each trial that has restarted a node, which takes minutes each time.
//
// outages.go measures in the same way what dedicated controllers' absence costs a producer and a consumer, with both systems in turn.
//
// One goroutine runs the trials. Each client has one that produces or, for Java, reads the process's output. The package
// imports nothing of the broker.
package failover
