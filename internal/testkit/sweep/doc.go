// Package sweep damages each file and directory of a node in turn, and checks what the cluster serves afterwards (ADR 39).
// It does the same to each kind of object in the bucket (ADR 42).
//
// The targets are listed from a real data directory or bucket, so that a new kind of file cannot be forgotten. Real brokers and a real
// client run in virtual time, on disks and a network in memory.
//
//	cluster.go   nodes that start, stop and lose power
//	workload.go  the records, transactions and offsets that are written
//	verify.go    what has to be served
//	damage.go    the targets, and the kinds of damage
//	case.go      one case from start to end
//	single.go    what a single node has to serve, before and after `log repair`
//
// For the bucket:
//
//	bucket.go         a tiered cluster, and what its operator does
//	bucket_damage.go  the targets, and their damage
//	bucket_case.go    one case from start to end
package sweep
