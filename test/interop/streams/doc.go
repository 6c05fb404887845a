// Package streams runs Kafka Streams applications. It checks exactly-once processing while processes are killed, and the
// streams group protocol.
package streams
