// Package producer writes records for callers that come and go, each with a Kafka client of its own: the senders of HTTP requests,
// and the console's users.
//
// A broker remembers an idempotent producer in each of its partitions for a day, so a producer id for each client would fill its memory.
// Here the producer ids belong to a Pool, which outlives the clients. The records still travel on the caller's connections, so ACLs, quotas and
// the audit log see the caller. kgo's own producer cannot do that. It also gives neither the broker's reason for refusing a record nor
// the record, and fails all that follow it.
//
// Invariants:
//
//  1. A record is reported as written only after the leader has acknowledged it with acks=all.
//  2. One call writes a record at most once, through any change of leader, and keeps the order within a partition.
//  3. A producer id belongs to one partition, and to one call at a time. Its next sequence number has not been written in its epoch.
//  4. A partition gets another producer id only if all that it has are in use, or one can no longer be used.
//
// No goroutine outlives the call that starts it.
package producer
