package harness

import (
	"context"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// StartTimeout is far above the time that a chronik node needs to serve.
const StartTimeout = 10 * time.Second

// Single is one chronik node whose start is timed.
type Single struct {
	*Cluster
	Node  *cluster.Node
	Began time.Time // just before the latest exec
}

// WithSingle starts one node on an empty directory, and calls do with the node's first connection. settings are given
// as name=value. Afterwards the node must exit cleanly on SIGTERM, which is how service managers stop it.
func (e *Env) WithSingle(ctx context.Context, settings []string, do func(*Single, net.Conn) error) error {
	nodes, err := cluster.OneChronik(e.Server, settings...)
	if err != nil {
		return err
	}
	return e.Manage(ctx, nodes, func(c *Cluster) error {
		s := &Single{Cluster: c, Node: c.Node(1), Began: time.Now()}
		if err := s.Node.Start(); err != nil {
			return err
		}
		conn, err := s.Dial(ctx, s.Node.Addr)
		if err != nil {
			return err
		}
		err = do(s, conn)
		conn.Close()
		if err != nil {
			return err
		}
		if err := s.Node.Process().Signal(syscall.SIGTERM); err != nil {
			return err
		}
		return s.Node.AwaitExit()
	})
}

// Dial connects to one of the node's listeners as soon as possible. It retries quickly and resolves no name, because
// that time is being measured.
func (s *Single) Dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, StartTimeout)
	defer cancel()
	return s.Node.Process().Dial(ctx, strings.Replace(addr, "localhost", "127.0.0.1", 1), 100*time.Microsecond)
}

// Restart stops the node and starts it on the same directory, without waiting for it.
func (s *Single) Restart() error {
	if _, err := s.Node.Stop(); err != nil {
		return err
	}
	s.Began = time.Now()
	return s.Node.Start()
}
