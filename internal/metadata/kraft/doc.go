// Package kraft reads the metadata of a stopped Apache Kafka, 3.3 to 4.4, from a node's __cluster_metadata-0, and
// converts it for adoption (docs/internals/kraft.md).
//
// Read replays the newest snapshot and the log after it into a state (state.go, records.go, topics.go), and converts
// that state into a Cluster (convert.go, settings.go).
//
// The package changes no file, validates every length that it reads, and has no goroutines or locks. Its errors and
// messages never contain a password or key.
package kraft
