// Package relay routes a node's own requests to a partition's leader, which may be this node: appends, queries of
// offsets, and requests to the partition's coordinator. A service describes a request of its own as a Call, which
// serves it here, or encodes and sends it.
//
// It has no locks. Its goroutines end with the call that started them, or when their disk read returns.
//
// It must not know what the records and requests mean, and does no authorization.
package relay
