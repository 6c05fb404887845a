// Package restore brings a cluster back from a restore point, and verifies a running cluster's bucket. Both are jobs on
// the node that a client has asked (docs/operate/restore.md).
//
// # A restore
//
//  1. Choose the point, check that the cluster is empty, and plan. Nothing has changed.
//  2. BeginRestore: from now on no topic is created and no coordinator is found. Delete the empty topics that are in the way.
//  3. Every node builds the logs of the replicas that it is to have, all from the same objects. It downloads only tails
//     and compacted logs; older records stay where they are.
//  4. ContinueRestore, in parts: settings, users, quotas and ACLs; then the topics; last the coordinators' topics and
//     the ACLs of the cluster itself. The last part ends the state of step 2.
//  5. Take the source over, if asked, and wait until every replica is in sync.
//
// Invariant: a partition enters the metadata only while each of its replicas is the incarnation that has made its log
// durable. From then on the rules of replication cover it.
//
// After a crash at any step a client starts again at step 1. That begins a new attempt, which ends the old one on every
// node. Once step 4 has begun, the point is fixed, and topics that exist are skipped.
//
// Restored topics count as undeleted in their first leader epoch. So the transaction coordinators abort what was open at
// the cut, and complete what was decided, as they do after an undelete.
//
// # Goroutines
//
// Each job and each build has one, which may start and await others. Run waits for all. Service.builds is taken before
// Service.mu.
package restore
