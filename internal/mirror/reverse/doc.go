// Package reverse undoes a promotion's direction: what the promoted cluster has goes to its former source.
//
// If that is a chronik cluster, it becomes a mirror of the promoted one, and clients stay where they are:
//
//  1. The promoted cluster's mirror is paused.
//  2. The old side gets a paused mirror of the same name, which holds the topics that both have.
//  3. What the old side has beyond the common point is saved, and then cut.
//  4. The fence is lifted, the new mirror is resumed, and the first one is deleted.
//
// If it is Kafka, package copyback copies the new records, and clients go back:
//
//  1. The mirror is paused, and the fence is lifted.
//  2. The copy catches up while clients write.
//  3. The topics are closed, the rest is copied, and groups' offsets are committed.
//
// Each step can be repeated, and all state is in the clusters, so running it again goes on after any interruption.
// A Reversal belongs to one goroutine. No goroutine outlives the call that starts it.
package reverse
