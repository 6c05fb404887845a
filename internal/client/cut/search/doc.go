// Package search finds a consistent cut of a running cluster, with the matching group offsets (ADR 30). It takes the
// samples and reads the batches that package cut needs, by the Kafka protocol alone. Backups and mirrors use it.
//
// A search also works with limited permissions. If it cannot use ListTransactions, it waits for the transactions that
// are open when it begins. If it cannot read __consumer_offsets, a group's offsets are known to match the cut only if
// they do not change during the search.
//
// A Searcher serves one call at a time, and waits for the goroutines that it starts.
package search
