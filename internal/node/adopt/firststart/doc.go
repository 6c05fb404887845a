// Package firststart runs a node's first start on directories adopted from Kafka (ADR 38). The nodes agree on one plan
// for the new cluster (package plan), and each node carries out its part before it registers with the controller.
//
// There is no metadata quorum yet, so the nodes agree by polling the configured voters for their status:
//
//  1. The founder is the voter with the lowest id, not counting those that the operator has declared absent. Every
//     node sends its inventory to the founder.
//  2. Once the founder has all inventories, it makes the plan and stores it.
//  3. A node without a plan fetches one from any voter, and stores it. As in Paxos, a plan is "chosen", and so final,
//     once a majority of its voters has stored it.
//  4. A node that knows that its plan is chosen sets its stray logs aside, appends the missing transaction markers,
//     and removes its inventory.
//  5. A voter initializes the metadata quorum with the plan's image. Any other node joins as usual.
//
// Invariants:
//
//   - At most one plan is chosen. A node replaces its stored plan only by a chosen one, and any two majorities have a
//     voter in common. A voter counts only with the data directory that the plan names.
//   - Only the chosen plan changes logs and metadata. So neither the loss of the founder nor a wrong list of absent
//     brokers can make replicas diverge.
//   - A node registers only after step 4 is durable. Its logs then match the plan's image, however late it starts.
//
// A crash loses only the inventories in the founder's memory, which the nodes send again. Step 4 is idempotent. A node
// that loses its disk after step 1 is treated like any node that has lost its data. If that happens before step 1, the
// operator has to declare the node absent.
//
// # Goroutines and locks
//
// Run waits for its goroutines. No other lock is taken while Node.mu is held.
package firststart
