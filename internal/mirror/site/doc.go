// Package site gives a mirror's loops and jobs their two clusters: the source through a Kafka client, and this cluster
// through its metadata, its partitions' leaders and its group coordinators.
//
// Its goroutines end with the call that started them. Groups.turn is its only lock that outlasts a statement.
package site
