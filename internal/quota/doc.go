// Package quota says which of the quotas that were set applies to a client, and for how long
// a client has to wait that has used more (KIP-13, KIP-124, KIP-599, KIP-612).
//
// It has no clock and starts no goroutine. Meter.mu is a leaf lock.
package quota
