// Package sites runs a Kafka cluster beside a chronik cluster, and reads the logs of either, for the suites that migrate
// from one to the other. A site is one of the two clusters.
package sites
