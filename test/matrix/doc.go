// Package matrix takes real client libraries through the ordinary events of a cluster's life.
//
// Each event (events.go) gets three new nodes, some with dedicated controllers, and all clients run on them at once, each with its own topic and group. A cell
// is one client in one event. What the client sent and got is its history, which verdict.go compares with the log. A cell that
// fails on chronik is run again on Apache Kafka, and counts against chronik unless it fails there at least as badly.
//
// An event runs on one goroutine. Each client has one that sends and one that reads its output, and client.mu guards what they share.
package matrix
