package profile

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	// readyTimeout is how long a node may take to be ready, and readyInterval how often it is asked.
	readyTimeout  = time.Minute
	readyInterval = 25 * time.Millisecond
)

// node is a running node.
type node struct {
	id        int
	pid       int
	adminAddr string
	process   *cluster.Node
}

// startNodes starts the cluster with admin listeners on free ports, and waits until all nodes are ready.
func startNodes(ctx context.Context, c *cluster.Cluster) ([]node, error) {
	var nodes []node
	for _, n := range c.Nodes {
		addr, err := freeAddress()
		if err != nil {
			return nil, err
		}
		n.Configure("--admin-addr", addr)
		nodes = append(nodes, node{id: n.ID, adminAddr: addr, process: n})
	}
	if err := c.Start(ctx, 1, 2, 3); err != nil {
		return nil, err
	}
	for i, n := range c.Nodes {
		nodes[i].pid = n.PID()
		if err := nodes[i].awaitReady(ctx); err != nil {
			return nil, err
		}
	}
	return nodes, nil
}

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

func (n *node) awaitReady(ctx context.Context) error {
	return cluster.Await(ctx, readyTimeout, readyInterval, func(ctx context.Context) error {
		_, err := n.get(ctx, "/readyz")
		return err
	})
}

// get fetches a path from the node's admin listener.
func (n *node) get(ctx context.Context, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.adminAddr+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("node %d, %s: %s: %.200s", n.id, path, response.Status, body)
	}
	return body, err
}

// saveProfile fetches a pprof page and saves it.
func (n *node) saveProfile(ctx context.Context, page, dir, name string) error {
	body, err := n.get(ctx, "/debug/pprof/"+page)
	if err != nil {
		return err
	}
	return os.WriteFile(profileFile(dir, strconv.Itoa(n.id), name), body, 0o644)
}
