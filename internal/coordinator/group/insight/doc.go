// Package insight is what chronik tells of a group beyond Kafka's answers: its lag in seconds and over
// time, why it has changed, and the offsets that are kept for an undo.
//
// A client asks by a tagged field of a group in OffsetFetch, from v8 on. The answer is JSON, in the
// same field of the response. Other brokers ignore the field.
//
// The command line links this package, so it must not import the coordinator.
package insight
