// Package memory divides a node's memory for HTTP among users, by the rule of quota.Pool. http.addr and the console have
// one Budget.
//
// A request has an Account, and says before it allocates how large each of its parts is: a body, a response of the cluster,
// a decompressed record. What cannot be known in advance, such as the JSON of an Avro record, is made in one of a few
// turns and counted afterwards.
//
// Invariants:
//
//  1. No user holds more than one and a half times the limit, and all together less than twice the limit.
//  2. A waiting request holds up nobody who fits.
//  3. A user's requests never all wait for each other: the last of them is refused instead.
//
// The package keeps no goroutine. Its only lock is that of a pool.
package memory
