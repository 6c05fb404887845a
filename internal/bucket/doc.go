// Package bucket is the folder for what a cluster keeps in an object store. All of it is optional: a cluster without a
// store runs none of it, and the folders that a record passes through do not import it.
//
//   - tiering copies logs to the store, checks the copies, and lets the replicas delete them from disk (ADR 34).
//   - restorepoint records consistent cuts of the whole cluster there, and deletes what no cut needs (ADR 35).
//   - restore brings a cluster back from such a cut.
//
// The decisions for one partition are in cluster/tierpolicy, and the objects' formats in log/tier.
//
// The package itself has no code.
package bucket
