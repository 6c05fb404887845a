// Package quorum replicates the metadata with Raft. It drives etcd's raft over a log and snapshots on disk, lets the
// leader decide commands, and publishes the images that result from the committed records. It declares the Transport
// that carries its messages. The only member is not a special case, except that it elects itself at once and needs no
// clock. An only voter with other members first lets its node ask them (Options.AwaitsCampaign).
//
// # Parts
//
// Machine is the pure state machine: raft's state, the image, the members, and the entry in flight. It has no
// goroutine, clock, disk or socket. Store is its durable state; this package implements it on a file system. Quorum is
// the shell that carries out the steps of each Ready. The simulator drives the same Machine with a Store of its own.
//
// # Goroutines
//
// Run owns them all. The loop drives the Machine and writes to the disk. One publisher calls Options.Publish and then
// answers Submit; another calls Follow and Lead and then answers Confirm. One more goroutine runs while a snapshot is
// written. A publisher never blocks the loop: if it is slow it skips images, and its next delta covers them. Its lock
// is held only to copy pointers.
//
// # Order of effects
//
// A Ready is carried out in these steps, each durable before the next begins. Machine.Ready lists steps 1 to 4 in this
// order, leaving out empty ones. A crash after any step loses nothing that was acknowledged:
//
//  1. Term and vote are saved, if they have changed (SaveState). After a crash here, the node has voted but told
//     nobody.
//  2. A snapshot from the leader replaces the log (InstallSnapshot). This is atomic.
//  3. A suffix that conflicts with the leader's entries is truncated; then the entries are appended and fsynced
//     (AppendEntries). A crash leaves any prefix of them, or the old suffix; neither was acknowledged in this term.
//  4. Messages are handed to the transport (SendMessages). The votes and acknowledgements among them refer to what is
//     now durable.
//  5. Committed entries are applied to the image and to the members (Machine.Advance). This is only in memory: after a
//     crash they are applied again, starting from the snapshot.
//  6. Raft is advanced. Then the image is published, and finally the commands in it are answered.
//
// The node's own snapshots are made concurrently, from an immutable image. The file becomes durable first, and only
// then are the entries below it and the older snapshots removed. A crash in between leaves both, and the newer
// snapshot is used.
//
// After a restart, a node does not know that entries are committed until a leader has committed an entry of its own
// term. The commit index that is saved with term and vote is a hint that saves a follower some waiting. It is never
// beyond the committed entries in the log (Machine.stateToSave), and never two membership changes behind
// (Machine.stateAtStart).
//
// A failed write or fsync is fatal: Run returns the error, and nothing is retried.
//
// # Damage
//
// Raft is safe only if a node remembers its votes and acknowledgements. A node whose files are damaged (verify.go), or
// older than what it has acknowledged, withdraws: it handles no message until it has replaced them with a copy from the
// leader (withdraw.go; Quorum.Copy says why that is safe). It stays a voter or learner throughout. While it waits, one
// more goroutine calls Repair.Fetch. Files that become unreadable after they were applied are replaced by a snapshot
// from memory. If most voters are outdated there is no leader, and the copy comes from the newest node (Quorum.CopyApplied). A node
// that finds another history than its own stops (history.go).
//
// The only member has nobody to ask. It keeps a second copy of the image, and rebuilds its files from that (spare.go); one more
// goroutine writes large copies. Where neither helps, Examine reads what is left, and a Replacement goes on from there.
package quorum
