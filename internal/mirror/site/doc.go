// Package site gives a mirror's background loops and jobs access to the mirror's two sites: the source cluster and this
// cluster.
//
// Cluster provides this cluster's metadata, partition leaders and group coordinators. Cluster.Open returns a Mirror,
// which adds Kafka clients for one mirror's source. Groups carries group offsets between the active controller and the
// coordinators.
//
// Goroutines end with the call that started them. Groups.lock is the only lock that is held across requests.
package site
