// Package explore is a bounded model checker for replication. It visits all states that three brokers with one partition
// can reach within Bounds, and checks the invariants of replication in each. Package sim runs long
// random histories of many brokers; this package runs every short history of a few. It starts no goroutine.
//
// The brokers run the production state machines: replica.Replica, the controller's commands on meta.Image, and
// controller.Supervisor for elections. This package models what lies between them: disks, connections, the metadata log
// and clients. Search is breadth first, so the trace of a violation has the fewest possible choices.
//
// # States
//
// A state is a few references into tables of brokers, queues and metadata versions. The outcome of an event at a broker
// is computed once for all states that share that broker. Only a 64-bit hash of each visited state is kept, so among n
// states two are confused with a probability of n²/2⁶⁵. A trace is rebuilt from the index of each event in its state's
// list of possible events.
//
// # Choices
//
// Some events are due by themselves: a disk operation, a message's arrival, a decision of the controller. They happen
// at once, in a fixed order, unless their lane is held. A held lane proceeds one step at a time, at any point at which
// nothing else is due. Bounds.Delays limits how often a lane may be held (Emmi, Qadeer and Rakamarić, "Delay-bounded
// scheduling", 2011). Enough delays give every interleaving; a few give those with few surprises, where most protocol
// bugs are. Produce requests, crashes, fencing, lags and changes of settings happen whenever all due events are held, so
// a crash in the middle of something costs a delay.
//
// # Checks
//
// The invariants are named as in package sim, and checked where they can break:
//
//   - LeaderCompleteness and SingleLeaderPerEpoch, when a broker begins to lead.
//   - MonotonicHighWatermark, NoAckedLoss and QuorumHoldsHighWatermark, when a leader commits. A record counts as
//     acknowledged once it is committed. A broker that has lost data by a fault counts as a holder from then on, since
//     its leader may not know; LeaderCompleteness catches the cases that matter.
//   - BackedLeaderIsNewest, after every event: a leader that may serve without the controller has no successor.
//   - EpochsNeverGoBack, when a broker applies metadata.
//   - LogMatching, ReadsBelowHighWatermark and ReplicaInvariants (Replica.Check), after every event at a broker.
//
// # What is not modelled
//
//   - A power loss with nothing unsynced. It equals a killed process, except that the registration says unclean.
//   - Time and the controller's leases. All events happen at one instant. A lagging follower, an unanswered proposal and the end of a
//     follower's promise are events, and a lost Position is repeated by a new connection.
//   - Unbounded queues. A queue holds Bounds.InFlight messages and then loses the oldest. An acknowledgement replaces
//     the previous one of its stream, so none arrives after the next was sent, unless it could as well have arrived
//     before. No message is duplicated, since a stream is ordered and the copy would be stale. Messages to a broker that
//     is down are lost; those sent before a crash arrive.
//   - Larger Data messages. Each carries one record or only the high watermark. More records behave like consecutive
//     messages.
//   - Log files. A killed process leaves all that it has written, and a power loss a prefix of what was unsynced. There
//     is no retention, compaction or DeleteRecords: logs start at 0.
//   - Raft. The metadata log is a list, of which each broker has applied a prefix, entry by entry or all at once. Besides
//     the image the controller remembers only the answers of an election: a new Supervisor takes each decision. At most
//     two proposals of a broker are in flight.
//   - Startup. A restarted broker is registered at once, and applies the metadata up to its registration in one step.
//   - Controlled shutdown, reassignment, several partitions, transactions and idempotence.
//   - History. Metadata versions that all brokers have applied, and leaders of epochs that all have left, are forgotten.
package explore
