// Package kafkadir writes the directories that a stopped Apache Kafka leaves, for the tests of their adoption. It encodes the
// files itself, so that it shares no mistake with what reads them. test/interop/adoption adopts those of the real Kafka.
package kafkadir
