// Package inspect reads the log files of chronik or Kafka without a broker, and finds damage.
//
// It opens files for reading only and takes no lock, so their node may be running. Such a node
// appends, cuts and deletes meanwhile. A file that has vanished is therefore skipped, and what
// looks damaged is read again before it is reported. Memory is bounded by the largest batch.
package inspect
