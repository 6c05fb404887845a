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
	port, release, err := ReservePort(above...)
	if err == nil {
		time.AfterFunc(reservationTime, release)
	}
	return port, err
}

// reservationTime is how long a port of FreePort stays reserved: longer than a test keeps a node down.
const reservationTime = 10 * time.Minute

// ReservePort is FreePort for a caller that needs hundreds of ports, and knows when each can be released.
func ReservePort(above ...int) (port int, release func(), err error) {
	for range lastPort - firstPort {
		port := firstPort + int(atomic.AddUint32(&portCursor, 1)%(lastPort-firstPort))
		var held claims
		if held.add(port) && !slices.ContainsFunc(above, func(distance int) bool { return !held.add(port + distance) }) {
			return port, held.release, nil
		}
		held.release()
	}
	return 0, nil, fmt.Errorf("no port from %d to %d is free", firstPort, lastPort)
}

// claims reserve ports against other processes, such as the tests of another package, by binding the UDP ports of the same
// numbers. That leaves the TCP port free for the node, also while the node restarts.
type claims []net.PacketConn

// add claims a port, and reports whether it and its admin port are free.
func (c *claims) add(port int) bool {
	if port >= lastPort {
		return false
	}
	claim, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return false
	}
	*c = append(*c, claim)
	return unused(port) && unused(port+AdminPortOffset)
}

func (c *claims) release() {
	for _, claim := range *c {
		_ = claim.Close()
	}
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
