package nodes

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// FreePort hands out ports below the ephemeral range. Otherwise a client that dials a dead node could get that node's port
// as its source port, and keep the node from restarting. The default admin port of a chronik node, AdminPortOffset above its
// Kafka port, is below the ephemeral range too, and is never handed out itself.
const (
	firstPort, lastPort = 12_000, 22_000
	// AdminPortOffset is how far a chronik node's default admin port is above its Kafka port.
	AdminPortOffset = 10_000
)

// portCursor starts at a random position, so that concurrent processes rarely try the same ports.
var portCursor = rand.Uint32N(lastPort - firstPort)

// FreePort returns a port that is free at this moment, as is its admin port, and that neither this process nor another
// that uses this package has been given lately. It may be called concurrently.
//
// The ports at the given distances above it are free and reserved too. That is for a program that derives several ports
// from one: each reservation holds a file open, so a whole row would take hundreds.
func FreePort(above ...int) (int, error) {
	taken := func(port int) bool {
		return port >= lastPort || !reserve(port) || !unused(port) || !unused(port+AdminPortOffset)
	}
	for range lastPort - firstPort {
		port := firstPort + int(atomic.AddUint32(&portCursor, 1)%(lastPort-firstPort))
		if !taken(port) && !slices.ContainsFunc(above, func(distance int) bool { return taken(port + distance) }) {
			return port, nil
		}
	}
	return 0, fmt.Errorf("no port from %d to %d is free", firstPort, lastPort)
}

// reservationTime is how long a port stays reserved: longer than a test keeps a node down.
const reservationTime = 10 * time.Minute

// reserve claims a port against other processes, such as the tests of another package, by binding the UDP port of the same
// number. That leaves the TCP port free for the node, also while the node restarts.
func reserve(port int) bool {
	claim, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port))
	if err == nil {
		time.AfterFunc(reservationTime, func() { _ = claim.Close() })
	}
	return err == nil
}

// unused reports whether a TCP port can be listened on.
func unused(port int) bool {
	// A child that another goroutine forks meanwhile would hold the listener open until it execs. Other systems take this lock
	// inside net.Listen, where a second read lock could deadlock.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	l, err := net.Listen("tcp", fmt.Sprint(":", port))
	return err == nil && l.Close() == nil
}
