// Package clients checks producing, consuming and administration with the Java client, three Python clients, kcat and
// KafkaJS. Each suite runs against one node and against three.
package clients
