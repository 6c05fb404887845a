// Package restorepoint writes restore points to the object store, and deletes the objects that are no longer needed
// (ADR 35, docs/internals/restore-points.md).
//
// # Terms
//
//   - A restore point is an object from which a cluster can be rebuilt: a metadata image, a consistent cut, and the
//     locations of the tails.
//   - The consistent cut is an end offset for each partition, such that a crash could have left the logs in that state.
//   - A partition's tail is its records between the end of its remote log and the cut. If the remote log ends at 500 and
//     the cut is at 520, the tail is [500, 520). A node's partitions share tail objects.
//   - A partition is held back while its leader is missing or cannot upload: points go on with the tail that it had.
//   - The sweep is the garbage collection of the store. It decides by the horizon, the image of the oldest kept point.
//
// # Rounds
//
// Every node with a store runs a Service. The active controller's Service writes each point in a round of these steps:
//
//	survey   the leaders report their high watermarks; if nothing has changed, the round ends
//	cut      hold the coordinators' appends, read the offsets, release the coordinators; see rules.Mark
//	upload   the leaders upload the parts of the tails that are not in the store yet
//	commit   the controller writes the point, and commits its key to the metadata
//	report   each node learns how far its partitions are covered, and the round's error, if any
//
// Package point has the formats, and package rules the decisions.
//
// Service.Run owns one goroutine for the rounds and one for the sweep. Each step of a round starts a goroutine per
// node. Handle runs on the caller's goroutine. Service.mu is never held across I/O or while another lock is taken.
package restorepoint
