package httpserver

import (
	"net"

	"golang.org/x/sys/unix"
)

// limitUnsent bounds what the kernel keeps for a client that does not read. It would be several MiB, which count for a
// container's memory. Unlike a small send buffer, this does not slow down a distant client.
func limitUnsent(socket net.Conn) {
	const unsentBytesMax = 64 << 10
	if tcp, ok := socket.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil { // the connection works without the limit
			_ = raw.Control(func(fd uintptr) {
				_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytesMax)
			})
		}
	}
}
