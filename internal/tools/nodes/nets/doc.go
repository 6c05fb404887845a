//go:build linux

// Package nets gives each node of a cluster its own network namespace, connected to a bridge, and simulates network
// partitions by silently dropping and counting packets. It can also delay them. Clients use the bridge's own address.
//
// It runs ip, nft and nsenter, which need root. A Network is not safe for concurrent use.
package nets
