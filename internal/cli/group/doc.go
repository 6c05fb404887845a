// Package group is `chronik group`: it shows groups of all four types, and moves their offsets.
//
// It speaks only Kafka's protocol. What chronik knows beyond Kafka comes by package insight.
// Its goroutines end with the call that has started them.
package group
