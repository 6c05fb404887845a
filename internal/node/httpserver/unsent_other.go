//go:build !linux

package httpserver

import "net"

// limitUnsent does nothing where the kernel's buffers do not count for the process.
func limitUnsent(net.Conn) {}
