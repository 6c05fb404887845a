//go:build linux

package nets

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// delayMTU is the size of a jumbo frame, as between the zones of a cloud.
	delayMTU = 9000
	// delayedMax is how many packets may be under way, which is more than TCP's windows allow.
	delayedMax = 1 << 14
	// ipv4HeaderBytes is the size of a header without options. It ends with the destination address.
	ipv4HeaderBytes = 20
)

// Delay holds back the packets between nodes. They pass through TUN devices and this process, because many kernels lack netem.
// Unlike with a proxy, TCP's handshakes, windows and refusals all see the distance. Clients' packets are not delayed.
type Delay struct {
	oneWay  time.Duration
	devices map[byte]*os.File // by node, which is the last byte of its address
	packets chan packet       // in the order in which they are due

	readers, writer sync.WaitGroup
}

type packet struct {
	data []byte
	to   *os.File
	due  time.Time
}

// Delay adds to the round trip between any two nodes, until the result is closed.
func (n *Network) Delay(roundTrip time.Duration) (*Delay, error) {
	d := &Delay{oneWay: roundTrip / 2, devices: map[byte]*os.File{}, packets: make(chan packet, delayedMax)}
	for node := 1; node <= n.nodes; node++ {
		name := n.namespace(node) + "d"
		device, err := openTUN(name)
		if err == nil {
			d.devices[byte(node)] = device
			err = n.routeThrough(name, node)
		}
		if err != nil {
			d.Close()
			return nil, fmt.Errorf("delay the packets of node %d: %w", node, err)
		}
	}
	for _, device := range d.devices {
		d.readers.Go(func() { d.read(device) })
	}
	d.writer.Go(d.write)
	return d, nil
}

// openTUN creates a device that lasts until the file is closed.
func openTUN(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun, which needs root and the kernel module tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(fmt.Errorf("create the device %s: %w", name, err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// routeThrough moves a device to a node, and makes it the route to the other nodes.
func (n *Network) routeThrough(device string, node int) error {
	space := n.namespace(node)
	lines := []string{
		fmt.Sprintf("ip link set %s netns %s", device, space),
		fmt.Sprintf("ip -n %s link set %s mtu %d txqueuelen %d up", space, device, delayMTU, delayedMax),
	}
	for _, other := range n.Nodes(node) {
		lines = append(lines, fmt.Sprintf("ip -n %s route add %s dev %s src %s", space, n.Addr(other), device, n.Addr(node)))
	}
	return runAll(lines...)
}

// read queues the IPv4 packets that a node sends, until its device is closed.
func (d *Delay) read(device *os.File) {
	buffer := make([]byte, delayMTU)
	for {
		size, err := device.Read(buffer)
		if err != nil {
			return
		}
		if to := d.devices[buffer[ipv4HeaderBytes-1]]; to != nil && buffer[0]>>4 == 4 {
			d.packets <- packet{slices.Clone(buffer[:size]), to, time.Now().Add(d.oneWay)}
		}
	}
}

// write delivers the packets. It sleeps in the kernel, because Go's timers may be a millisecond late.
func (d *Delay) write() {
	for p := range d.packets {
		for wait := time.Until(p.due); wait > 0; wait = time.Until(p.due) {
			_ = unix.Nanosleep(new(unix.NsecToTimespec(wait.Nanoseconds())), nil) // a signal ends it early
		}
		_, _ = p.to.Write(p.data) // TCP sends a lost packet again
	}
}

// Close removes the devices with their routes, and waits for the goroutines.
func (d *Delay) Close() {
	for _, device := range d.devices {
		device.Close()
	}
	d.readers.Wait()
	close(d.packets)
	d.writer.Wait()
}
