// Package quota determines which quota applies to a client, and how long a client that exceeds it is throttled
// (KIP-13, KIP-124, KIP-599, KIP-612). Pool bounds what a user can keep on a node, with or without quotas.
// Evict does so for stores that forget instead of refusing.
//
// It has no clock and starts no goroutine. No other lock is taken under Meter.mu.
package quota
