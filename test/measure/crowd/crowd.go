package crowd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

// requestTimeout bounds a request with its response, and a dial.
const requestTimeout = 30 * time.Second

// Crowd is a set of open connections.
type Crowd struct {
	conns []net.Conn
}

// Close closes them.
func (c *Crowd) Close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// Join opens a connection and sends one request, as a client does. A node treats a connection without any request as
// suspect.
func (c *Crowd) Join(ctx context.Context, addr string) error {
	conn, err := (&net.Dialer{Timeout: requestTimeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	c.conns = append(c.conns, conn)
	return ask(conn)
}

// JoinMany adds n idle connections to a node, and returns by how many bytes each has raised its resident memory a second later.
func (c *Crowd) JoinMany(ctx context.Context, node *cluster.Node, n int) (bytesEach float64, _ error) {
	before, err := process.ResidentBytes(node.PID())
	if err != nil {
		return 0, err
	}
	for i := range n {
		if err := c.Join(ctx, node.Addr); err != nil {
			return 0, fmt.Errorf("connection %d: %w", i+1, err)
		}
	}
	if err := retry.Sleep(ctx, time.Second); err != nil {
		return 0, err
	}
	after, err := process.ResidentBytes(node.PID())
	return (after - before) / float64(n), err
}

// Ask sends a request on every connection, and returns how many got a response.
func (c *Crowd) Ask(ctx context.Context) (answered int, err error) {
	for _, conn := range c.conns {
		if ctx.Err() != nil {
			return answered, ctx.Err()
		}
		if failure := ask(conn); failure != nil {
			err = failure
			continue
		}
		answered++
	}
	return answered, err
}

// ask sends ApiVersions and discards the response.
func ask(conn net.Conn) error {
	if err := send(conn, kmsg.NewPtrApiVersionsRequest()); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(size[:])))
	return err
}

func send(conn net.Conn, r kmsg.Request) error {
	if err := conn.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	_, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("stress")).AppendRequest(nil, r, 1))
	return err
}

const (
	// pipelinedFetches is how many fetches a stalled consumer sends.
	pipelinedFetches = 8
	// takenBytes is how much of the first response it reads.
	takenBytes = 4 << 10
	// wantedBytes is the size that each fetch asks for: the clients' default.
	wantedBytes = 50 << 20
)

// Stall adds a consumer's connection to a partition's leader. It fetches the partition's start several times, and reads
// nothing until Take.
func (c *Crowd) Stall(ctx context.Context, leader, topic string, partition int32) error {
	if err := c.Join(ctx, leader); err != nil {
		return err
	}
	conn := c.conns[len(c.conns)-1]
	r := kmsg.NewPtrFetchRequest()
	r.Version = 11 // addresses topics by name, and every node supports it
	r.MinBytes = 1
	r.MaxBytes = wantedBytes
	r.SessionEpoch = -1
	t := kmsg.NewFetchRequestTopic()
	p := kmsg.NewFetchRequestTopicPartition()
	t.Topic = topic
	p.Partition = partition
	p.PartitionMaxBytes = wantedBytes
	p.CurrentLeaderEpoch = -1
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	for range pipelinedFetches {
		if err := send(conn, r); err != nil {
			return err
		}
	}
	return nil
}

// Take reads takenBytes on each connection, and returns on how many they arrived in time.
func (c *Crowd) Take() (served int, err error) {
	all := time.Now().Add(takeTimeout)
	for _, conn := range c.conns {
		until := time.Now().Add(readTimeout)
		if until.Before(all) {
			until = all
		}
		if err := conn.SetReadDeadline(until); err != nil {
			return served, err
		}
		if _, err := io.CopyN(io.Discard, conn, takenBytes); err == nil {
			served++
		}
	}
	return served, nil
}

// Gone returns how many connections the node has closed. It drains each for the given time, and so ends its stall.
func (c *Crowd) Gone(drain time.Duration) (int, error) {
	gone := 0
	for _, conn := range c.conns {
		if err := conn.SetReadDeadline(time.Now().Add(drain)); err != nil {
			return gone, err
		}
		if _, err := io.Copy(io.Discard, conn); !errors.Is(err, os.ErrDeadlineExceeded) {
			gone++
		}
	}
	return gone, nil
}

const (
	// takeTimeout is how long all connections together may take to get their first bytes.
	takeTimeout = 5 * time.Second
	// readTimeout is the wait for data that should have arrived already.
	readTimeout = 20 * time.Millisecond
)
