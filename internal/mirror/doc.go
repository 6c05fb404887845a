// Package mirror copies topics and groups from another cluster, with the same offsets (ADR 36). Its Service runs the
// fetchers on every node. On the active controller it also runs each mirror's loops, and the jobs that clients ask for.
//
//	fetch     copies the partitions that a node leads
//	site      the source and this cluster, as loops and jobs see them
//	follow    copies topics, settings, ACLs, quotas and group offsets
//	schemas   has the schema registry follow the source's
//	check     says what a move needs
//	verify    compares the logs by checksums
//	promote   makes topics writable once the source is quiet
//	failover  takes checkpoints, and goes back to the last one when the source is gone
//	reverse   lets topics change sides again
//
// Loops and jobs keep nothing that the next controller needs. They end when the node resigns, and their commands fail
// from then on; the client asks the next controller again.
//
// Goroutines: Run owns those of the fetchers, of the loops and of the jobs. Service.mu is a leaf.
package mirror
