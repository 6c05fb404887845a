// Package acceptance checks the basic behaviour of three nodes step by step, with Apache Kafka's command-line tools: all
// nodes agree on the metadata, acks=-1 is acknowledged by a quorum of the ISR, no record is lost when a leader dies, and the
// logs have the lines that operators rely on. The nodes are processes, started as a user would start them. Each check prints
// a line. A failed check also prints its evidence, and makes the command fail.
//
// One goroutine runs the checks. A background producer has another that reads its output. The package imports nothing of the
// broker.
package acceptance
