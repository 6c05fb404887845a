// Package tiering copies the partitions that a node leads to the object store, and removes from its disks what is there
// (ADR 34). Package policy decides; this package carries the decisions out. It never deletes from the store.
//
// # A copy
//
//  1. A partition reports a change, and policy.Decide makes a plan from its state.
//  2. Objects are uploaded, then the manifest. Crash: nothing names them; the next leader copies the same offsets again.
//  3. The controller commits the remote log, if the leader epoch and the generation still hold. If its answer is lost, the
//     same change is sent again until the image shows a later generation.
//  4. Local retention has the local start committed. Crash: the segments below it are removed later.
//  5. Every replica removes its segments below the local start.
//
// A step that fails is retried for as long as the plan holds, and goes on from the last object that was uploaded.
//
// # Goroutines
//
// Copier.Run owns them: one looks at partitions that have changed, and starts one for each plan; one commits the results
// of many plans at once; one applies local retention, and one total retention where that needs the store. Plans take turns
// object by object, so a partition with a long backlog holds up no other. Only those whose turn it is hold an object in
// memory.
//
// Copier.mu is a leaf.
package tiering
