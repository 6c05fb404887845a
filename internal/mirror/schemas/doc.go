// Package schemas has this cluster's schema registry follow that of a mirror's source.
//
// While it follows, the registry has an entry of stored.KindFollowed that names the mirror, and refuses users' writes, whose
// ids would collide with the source's. This lock is taken when the source has its first schema, and only if the two
// registries agree so far: so a cluster with a registry of its own keeps it. One mirror has the lock at a time.
//
// Invariants:
//
//  1. A copy is written only under the lock. The registry checks that, so a late write of a deposed controller fails.
//  2. The lock is taken only for a mirror that Wants it, and freed only after that has ended. Keeper.turn orders the two.
//  3. No lock outlives its mirror. A job that ends the following frees it, and Keeper.Run does so after a job has failed, the
//     controller has changed, or the registry's topic has come back from a bucket. Only a promotion leaves no gap in the ids.
//     A failover leaves one even without a lock, by a note that stays until the gap is written.
//  4. Nothing is removed from a registry that had versions of its own when it was locked.
//
// It starts no goroutines. Lock order: Follower.turn → Keeper.turn.
package schemas
