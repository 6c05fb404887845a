// Package tier keeps the older part of logs in an object store (docs/internals/objects.md). It has the formats of data
// objects and manifests, writes them, and reads them through a cache. It knows a log only by its model.RemoteLog, and
// never deletes.
//
//   - Edit uploads objects and makes the next manifest, which the caller commits.
//   - Bucket.Read serves fetches and never waits. FindTimestamp and MaxTimestamp wait. All three use the cache.
//   - Objects, Keys and Batches list and read a whole log, bypassing the cache.
//
// # Checks
//
// Objects never change, and no key is used twice. A manifest contains its own key and a checksum, and has the checksum
// of every block. So bytes that are damaged, short, old or another object's are a *DamagedError, and are never cached.
//
// # The cache
//
// It holds manifests and runs of blocks. Memory is reserved before a download, in the order of asking. Invariants:
//
//  1. The reserved bytes are within Options.CacheBytes, unless a single item is larger: then it is the only one.
//  2. Nobody waits for memory while holding a pin, so every reservation is granted in the end.
//  3. A block that a reader has asked for is not evicted before it was read, or for unreadLease. It is found without
//     its manifest. So readers progress with any cache, and however often the manifest changes.
//  4. A block is read ahead only if memory is free at once, and nobody waits for it.
//
// Goroutines exist only while something is downloaded or waited for, and a timer only while the cache is not empty.
// There is one lock, which is never held during a request to the store, a copy or a callback.
package tier
