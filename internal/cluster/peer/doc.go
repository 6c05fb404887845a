// Package peer connects the nodes of a cluster: one-way messages, requests with answers, and streams of bulk data,
// over TCP or TLS, in which both sides prove that they are nodes (tls.go). It does not interpret the bodies; a Kind tells
// them apart. The one exception is Raft's transport (raft.go).
//
// # Connections
//
// A node dials another one for what it sends. That link carries messages and requests, and the answers come back
// on it. A stream is a separate, full-duplex connection. So two nodes have up to two links, and as many streams as
// they open. Both begin with a handshake (handshake.go) and then carry frames (frame.go).
//
// Each side of a connection writes a heartbeat when it is idle. It closes the connection when it has received
// nothing for readTimeout, or a write has made no progress for writeTimeout.
//
// A node is dialed by the name in its address. If that fails, it is dialed at the IP address where it was last seen
// (sightings.go).
//
// # Goroutines
//
// Run owns them all, and returns when they have ended. One accepts connections. Each outgoing link has one that
// dials and writes, and a reader while it is connected. Each accepted link has a reader, a writer, and one per
// request. Each stream has one for its heartbeats.
//
// # Locks
//
// Network.mu (the connections), link.mu (queued frames and unanswered calls), inbound.mu (requests being served),
// handshakes.mu, sightings.mu and Stream.writing are leaves. Only Stream.writing is held across I/O, which it exists to order.
// Handlers are called without any lock.
package peer
