//go:build linux

package capture

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// queueBytes is how much the kernel keeps while this process gets no CPU.
	queueBytes = 256 << 20
	// packetMax is the size of the largest IPv4 packet. A virtual device passes them on without splitting them.
	packetMax = 1 << 16
	// idleCheck is how long a read waits before it looks whether the capture has ended.
	idleCheck = 100 * time.Millisecond
)

// Capture is a running capture.
type Capture struct {
	socket  int
	ended   atomic.Bool
	reading sync.WaitGroup
	err     error // of the reading goroutine
}

// Start captures the connections from an address of this machine to a port, on the device that has this address. It calls newReader
// for each, and all readers on one goroutine. It needs root.
func Start(client string, port uint16, newReader func() Reader) (*Capture, error) {
	address, err := netip.ParseAddr(client)
	if err != nil {
		return nil, err
	}
	device, err := deviceOf(address)
	if err != nil {
		return nil, err
	}
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0) // it gets nothing until it is bound
	if err != nil {
		return nil, fmt.Errorf("open a packet socket: %w", err)
	}
	allProtocols := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL)) // no other shows outgoing packets
	if err := errors.Join(
		unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, queueBytes),
		unix.SetsockoptTimeval(socket, unix.SOL_SOCKET, unix.SO_RCVTIMEO, new(unix.NsecToTimeval(idleCheck.Nanoseconds()))),
		unix.Bind(socket, &unix.SockaddrLinklayer{Protocol: allProtocols, Ifindex: device.Index}),
	); err != nil {
		return nil, errors.Join(fmt.Errorf("capture on %s: %w", device.Name, err), unix.Close(socket))
	}
	c := &Capture{socket: socket}
	c.reading.Go(func() {
		c.err = c.read(&connections{client: address, port: port, newReader: newReader, all: map[ends]*connection{}})
	})
	return c, nil
}

func deviceOf(address netip.Addr) (net.Interface, error) {
	devices, err := net.Interfaces()
	for _, d := range devices {
		has, _ := d.Addrs() // another run's device may be gone
		if slices.ContainsFunc(has, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address.String()+"/") }) {
			return d, nil
		}
	}
	return net.Interface{}, errors.Join(fmt.Errorf("no device has the address %s", address), err)
}

// read passes packets on until the capture has ended, and none is left.
func (c *Capture) read(to *connections) error {
	packet := make([]byte, packetMax)
	for {
		flags := 0
		if c.ended.Load() {
			flags = unix.MSG_DONTWAIT
		}
		switch n, _, err := unix.Recvfrom(c.socket, packet, flags); {
		case err == nil:
			to.add(packet[:n])
		case !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR):
			return fmt.Errorf("capture packets: %w", err)
		case flags != 0:
			return nil
		}
	}
}

// Stop ends the capture. It returns how many packets the kernel has left out, each of which hides the rest of its connection.
func (c *Capture) Stop() (missed int, err error) {
	c.ended.Store(true)
	c.reading.Wait()
	counts, err := unix.GetsockoptTpacketStats(c.socket, unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if err = errors.Join(c.err, err, unix.Close(c.socket)); err != nil {
		return 0, err
	}
	return int(counts.Drops), nil
}
