// Package tierpolicy makes the tiered storage decisions for one partition: what the leader copies, trims or rewrites
// (Decide), which records expire from both tiers (RetentionStart), and which copied records the replicas may delete
// from disk (LocalStart).
//
// It is pure, so the simulator runs it too. Every decision follows from the present state of the log and the metadata, so
// a new leader needs nothing from its predecessor.
package tierpolicy
