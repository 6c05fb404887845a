// Package scan reads ranges of partitions, and knows when it has reached their ends.
//
// It sends Fetch requests itself. A client library shows only records, and the last offsets of a
// log may have none: they are markers, aborted, or compacted away. Batches tell their offsets even
// then. Records are decoded one at a time, so memory holds one answer a broker and one record.
//
// Read has one goroutine for each request in flight, and waits for them. It calls its Visitor
// on the caller's goroutine. The package knows nothing of the command line.
package scan
