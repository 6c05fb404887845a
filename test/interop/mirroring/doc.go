// Package mirroring checks migration from Kafka with mirrors. The suites mirror, mirror-3.9 and mirror-2.1 mirror a Kafka
// of that release, compare the logs, and move clients over. move takes applications from three Kafka nodes to chronik and
// back while nodes are killed. move-teams moves three teams one after another, and sends one back. move-guide follows
// docs/start/move-from-kafka.md.
package mirroring
