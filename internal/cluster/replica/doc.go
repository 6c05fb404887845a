// Package replica is the state machine of one replica of a partition, as leader or follower. It decides the high
// watermark, ISR changes, where logs diverge, and what to answer in an election. It is pure: events go in and effects
// come out, with no clock, goroutine, disk or socket. The caller serializes its methods: the broker with the
// partition's lock, the simulator with its event loop.
//
// A replica is "normal" in a leader epoch, as in Viewstamped Replication, once it durably has everything that the
// epoch's leader had when it was elected. Only normal replicas count for the high watermark, and elections prefer the
// highest normal epoch. docs/internals/replication.md says where to read on, and has the limits.
//
// Three more terms. A View is what the metadata says about the partition: leader, epochs and ISR. A stream is one follower's
// replication from the moment that it reports its position; any break begins a new one. To start over is to discard a log and begin it
// at the leader's start, because the leader no longer has the records in between.
//
// # The contract with the caller
//
// After any event method the caller takes the effects with Take and carries them out in order. It has to guarantee
// the following:
//
//  1. StartEpoch: the epoch's start offset is added to the log's epoch history. It need not be durable before the
//     epoch's first record is, because followers' logs get their epochs only from records.
//  2. SaveNormal: the normal epoch is durable before NormalSaved is called, and the log up to the end reported by
//     Synced is durable before that. A replica, the leader included, asks for it only once it has synced what the
//     leader had when elected.
//  3. Truncate, StartOver: the truncation is durable before Truncated is called. It also removes the epochs that
//     start at or after the offset, even if that is the log's end. Nothing is appended in between. StartOver is all
//     or nothing: no crash leaves the log empty with another start.
//  4. Synced(end): every record below end is durable, in its segment or in the journal. A sync that began before a truncation
//     is not reported after it, since other records may have those offsets by then.
//  5. Send may be lost, delayed, duplicated and reordered. A message that is lost, or whose batches are refused
//     (checksum, offsets), is a broken connection: the caller tells the leader with Disconnected, and then the
//     follower with Reconnect.
//  6. Propose may be lost, or carried out any time later, or both. The answer is
//     a View.
//  7. A producer's batch is appended only while Leads is true, with no Apply in between: a log end that was reported
//     to an election must not move any more.
//  8. A batch with acks=0 or acks=1 is reported with RequestAck, and is not acknowledged beyond Acknowledgeable. That is
//     the durable end, except around a planned change of leader, when acknowledgements wait for the followers (handover.go).
//     A node that stops calls Stop, and waits for Settled before it hands over.
//
// Effects may point to memory of the replica. It is valid until the next event.
//
// # Crashes
//
// The log, the epoch history and the normal epoch are durable. A crash loses all other state, on which nobody relies:
//
//   - A leader that crashes between StartEpoch and SaveNormal leads an epoch in
//     which nothing was committed: it does not count itself before NormalSaved.
//   - A follower that crashes after Truncate is in an earlier normal epoch with a shorter log. The leader does not
//     have the truncated records, so they were not committed.
//   - A follower that crashes between Synced and SaveNormal holds more than its
//     normal epoch says. It was not counted, so nobody relies on it.
//   - A crash between SaveNormal and the acknowledgement looks like a lost acknowledgement.
//   - A proposal under way when the leader crashes may still be committed: the next leader reads the ISR from its own
//     View.
package replica
