// Package restorepoint writes restore points to the object store, and deletes there what nothing needs any more (ADR 35,
// docs/internals/restore-points.md). Every node with a store runs a Service. That of the active controller leads the rounds:
//
//	survey   the leaders report their high watermarks; if nothing has changed, the round ends
//	cut      hold, read, release: see rules.Mark
//	upload   the leaders write the part of the tails that earlier rounds have not
//	commit   the point is written, and the metadata names it
//	report   each node is told how far its partitions are covered, and why the round failed
//
// Package point has the formats, and package rules the decisions.
//
// Goroutines: Service.Run owns one for the rounds and one for the sweep; a step of a round has one for each node. Handle runs
// on its caller's. Service.mu is a leaf, and is never held across I/O.
package restorepoint
