// Package tiering copies the partitions that a node leads to the object store, and deletes copied segments from the
// node's disks (ADR 34). Package policy makes the decisions, and this package executes them. Deleting records from the
// store is left to the sweep in package restorepoint.
//
// model.RemoteLog defines the terms remote log, generation and local start.
//
// # Steps of a copy
//
//  1. A partition signals a change. policy.Decide makes a plan from the partition's state, and a job executes the plan.
//  2. The job uploads data objects, then the manifest. After a crash here, nothing refers to these objects, and the next
//     leader copies the same offsets again.
//  3. The controller commits the remote log if the leader epoch and the generation are still current. If the response is
//     lost, the job sends the same change again until the image shows a later generation.
//  4. Local retention reads the copy back, has all nodes confirm the folder, and commits a higher local start.
//  5. Every replica deletes its segments below the local start, once it has confirmed its own store.
//
// A failed step is retried for as long as the plan is valid. The retry resumes after the last uploaded object.
//
// # Repair
//
// A failed read, ReadBack, the scrub and `chronik cluster verify` only raise a suspicion. The partition's leader checks the
// suspected offsets itself, mends what it can, and remembers the rest as lost (docs/internals/objects.md). A Note in
// the store makes the next leader suspect the same offsets.
//
// # Goroutines
//
// Copier.Run checks the changed partitions, and owns the other goroutines: one for each job, one that commits the jobs'
// results in batches, four for local retention, and one for the part of total retention that needs the store. A job
// takes an upload slot for one object at a time, so a long backlog does not starve other partitions. Only a job with a
// slot holds an object in memory. The scrub and the notes have a goroutine each, and so has each suspected partition.
//
// No other lock is taken while Copier.mu is held.
package tiering
