// Package restore rebuilds a cluster from a restore point in the object store, and verifies a running cluster's bucket.
// Both run as jobs on the node that received the client's request (docs/operate/restore.md). Package restorepoint
// defines the terms restore point, consistent cut, tail and sweep.
//
// # Steps of a restore
//
//  1. Choose the restore point, check that the cluster is empty, survey the point's objects, and make a plan, with
//     amendments for what the point holds back (held_back.go). Read what the folder has beyond the point (sequel.go), and
//     check the consent to the account (account.go). This changes nothing.
//  2. Commit BeginRestore, which blocks topic creation and coordinator lookups. Delete the empty topics whose names
//     conflict with restored topics.
//  3. Every node builds the logs of its future replicas from the store. It downloads only tails and compacted logs;
//     other records stay in the source cluster's folder.
//  4. Commit the metadata in several ContinueRestore commands: settings, users, quotas and ACLs; then the topics; last
//     the coordinators' topics and the ACLs on the cluster resource. The last command lifts the block of step 2.
//  5. Wait until every replica is in sync, and have the leaders give up the skipped offsets (skipped.go). With
//     --take-over, go on with the steps in take_over.go.
//
// Invariant: a partition is added to the metadata only if all its replicas have made their logs durable, and none of
// their nodes has restarted since. From then on, normal replication protects the partition.
//
// After a crash at any step, the client starts again at step 1. The new attempt cancels the old attempt on every node,
// and continues its logs if the point is the same (resume.go).
// Once step 4 has begun, the restore point can no longer be changed, and topics that are already restored are skipped.
//
// Restored topics are marked as undeleted in their first leader epoch. As after an undelete, the transaction
// coordinators then abort the transactions that were open at the cut, and complete those that were decided.
//
// # Goroutines
//
// Each job and each build runs on its own goroutine, and waits for any goroutines that it starts. Run waits for all
// jobs and builds. Lock order: Service.builds, then Service.mu.
package restore
