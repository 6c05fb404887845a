package figures

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes"
)

const (
	// startTimeout and stopTimeout are far above the expected times.
	startTimeout = 10 * time.Second
	stopTimeout  = 20 * time.Second
	// topic is what the figures write to; it has one partition.
	topic = "figures"
)

// server is a chronik-server process on an empty directory.
type server struct {
	addr    string
	program nodes.Program
	process *nodes.Process
	began   time.Time // just before exec
	dir     string
}

// startServer starts a process with minimal flags, and does not wait for it.
func startServer(o options) (*server, error) {
	port, err := nodes.FreePort()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "chronik-figures-")
	if err != nil {
		return nil, err
	}
	s := &server{addr: fmt.Sprint("127.0.0.1:", port), dir: dir}
	s.program = nodes.Program{Name: o.server, Args: append([]string{o.server, "--kafka-port",
		strconv.Itoa(port), "--data-dir", filepath.Join(dir, "data")}, o.flags...)}
	s.began = time.Now()
	if s.process, err = s.program.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return s, nil
}

// withServer starts a server on an empty directory, and calls do with its first connection.
func withServer(ctx context.Context, o options, do func(*server, net.Conn) error) (err error) {
	s, err := startServer(o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	conn, err := s.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return do(s, conn)
}

// dial connects as soon as the server listens. It retries quickly, because that time is being measured.
func (s *server) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return s.process.Dial(ctx, s.addr, 100*time.Microsecond)
}

// createTopic auto-creates the topic with a metadata request, as a client does.
func createTopic(conn net.Conn) error {
	_, err := client.Locate(conn, topic)
	return err
}

func (s *server) pid() int { return s.process.PID() }

// restart stops the process, and starts another on its directory.
func (s *server) restart() error {
	if err := s.process.Stop(stopTimeout); err != nil {
		return err
	}
	s.began = time.Now()
	next, err := s.program.Start()
	if err == nil {
		s.process = next
	}
	return err
}

// stop ends the process as service managers do, and removes its directory.
func (s *server) stop() error {
	err := s.process.Signal(syscall.SIGTERM)
	if err == nil {
		err = s.process.AwaitEnd(stopTimeout)
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}
