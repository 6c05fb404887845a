// Package follow copies everything but records and schemas from a mirror's source: topics and partitions, their
// settings, ACLs, quotas, and groups' offsets. It runs on the active controller.
//
// Each step compares the source with this cluster's metadata, so it can be repeated at any time. If the source denies
// or does not support a step's request, the status lists that subject as left out, and the other steps continue.
//
// Only this package judges a topic that the source no longer shows (absence.go). Run repeats a large request only if the
// source may have changed (site.Poll), so a job that needs the present state calls a step itself.
//
// The mirror's notes, key-value pairs in the metadata, mark the ACLs and quotas that it has copied. A note is added
// before the copy is created, and removed after the copy is deleted. So even after a crash the mirror can delete all of
// its copies, and nothing else.
//
// Goroutines: three in Follower.Run. Lock order: one step.lock → Follower.mu.
package follow
