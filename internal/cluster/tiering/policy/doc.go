// Package policy makes the decisions of tiered storage for one partition: what its leader copies, trims or rewrites
// (Decide), where the log starts by total retention (RetentionStart), and what may leave the disks (LocalStart).
//
// It is pure, so the simulator runs it too. Every decision follows from the present state of the log and the metadata, so
// a new leader needs nothing from its predecessor.
package policy
