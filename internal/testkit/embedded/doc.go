// Package embedded runs a cluster inside one process, for the tests of applications. The package chroniktest offers it
// to Go, and "chronik-server dev --test" to other languages.
//
// The nodes talk over the network of package inprocess. Clients reach each through a loopback port, and the Schema
// Registry through a proxy that picks a working node. Each call that waits does so for at most a minute.
//
// Cluster.mu is taken before the network's lock. Stop waits for all goroutines.
package embedded
