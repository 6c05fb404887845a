// Package txnrecovery finds and writes the transaction markers that Kafka has skipped while it shut down. It also
// checks that chronik's coordinators can load Kafka's internal topics. Both are steps of an adoption (ADR 38).
//
// While a cluster stops, partitions lose their leaders. Kafka 4's transaction coordinator treats a partition without a
// leader as deleted: it skips that partition's marker, and still logs the transaction as complete (see
// TransactionMarkerChannelManager and KRaftMetadataCache.getPartitionLeaderEndpoint). A transaction that is open in a
// partition is therefore in one of three states at its coordinator:
//
//   - Ongoing or prepared. chronik's coordinator will end the transaction, so nothing needs to be done.
//   - Complete. The marker is missing, and must be written. Otherwise the marker of the producer's next transaction
//     would commit or abort these records too.
//   - Unknown. The transaction was hanging before the shutdown, and stays open.
//
// The work has three steps:
//
//  1. On each machine, ReadOpen lists the open transactions of a replica, and ReadStates reads the recent history
//     from a replica of __transaction_state.
//  2. On one node, the pure function Index.Decide combines the results of all machines into the missing markers.
//  3. On each in-sync replica, Append writes those markers.
//
// Step 2 has to match open records to a transaction in the history. From transaction version 2 (KIP-890) on, the
// producer id and epoch identify the transaction. For older producers, see owner.go.
//
// Invariant: whenever the evidence is not conclusive, the Decision contains a warning for the operator.
package txnrecovery
