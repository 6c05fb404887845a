// Package differential sends the same requests to Kafka and to chronik, and compares the responses field by field. The
// differential suite runs the files in scenarios. The access suite runs those in scenarios/secured, with SASL and ACLs.
// README.md describes the notation and lists the known differences.
package differential
