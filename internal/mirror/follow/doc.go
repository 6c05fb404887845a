// Package follow copies what a mirror's source has besides records: topics and partitions, their settings, ACLs, quotas,
// and groups' offsets. After a promotion it watches whether anybody still writes at the source.
//
// Each step compares the source with the metadata, and so may be repeated at any time. A step that the source refuses is
// listed as left out, and the others go on. An ACL or a quota is noted in the mirror before it is created, and the note is
// removed after it: so the mirror removes all that it has copied, and nothing else.
//
// Goroutines: two in Follower.Run. Lock order: a turn → Follower.mu.
package follow
