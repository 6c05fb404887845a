// Package decisions gives the same inputs to chronik's authorizer, partition assignors and Streams task assignor and to
// Kafka's own classes, and compares the results. Its suites need no broker.
package decisions
