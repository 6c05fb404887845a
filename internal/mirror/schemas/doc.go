// Package schemas copies the schema registry of a mirror's source into this cluster's registry, with the same ids.
//
// While it is a copy, this cluster's registry is locked: it has an entry of stored.KindFollowed that names the mirror,
// and rejects users' writes, whose ids would collide with the source's. The lock is taken when the source has its first
// schema, and only if the two registries do not conflict. One mirror holds the lock at a time.
//
// When the copying ends, the source may have assigned ids that were never copied, and it may go on assigning more. So
// unlocking leaves an id gap. For example, if ids up to 41 were copied, new schemas get ids above 1,000,041, so that a
// record with the source's id 42 is never decoded with the wrong schema. The registry itself adds a random distance
// before it gives its next id (registry.Options.Seed). That separates two copies of one source, and covers contexts that
// do not exist yet, and a registry that was never locked. A source that skips too does so into another range (leaveIDRange).
//
// Invariants:
//
//  1. Copied schemas are written only under the lock. The registry checks that, so a late write of a deposed controller
//     fails.
//  2. The lock is taken only while ShouldFollow is true for the mirror, and released only once it is false.
//     RegistryLock.mutex serializes the two.
//  3. No lock outlives its mirror. The job that ends the copying releases the lock. RegistryLock.Run does so if the job
//     has failed, the controller has changed, or the registry's topic was restored from the object store.
//  4. The lock is never released without an id gap. A failover leaves one even if there was no lock, since an older
//     node may lead the registry: a note in the mirror's metadata asks for the gap until it is written.
//  5. Nothing is removed from a registry that had schema versions of its own when it was locked. Those that it got
//     between a failover and FollowAgain do not count.
//  6. An id that was copied stays readable, whatever the source deletes (schemacopy.Replicate).
//  7. A round changes no note once the registry has been unlocked during it.
//
// The package starts no goroutines. Lock order: Follower.mutex → RegistryLock.mutex.
package schemas
