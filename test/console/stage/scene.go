package stage

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/nodes/cluster"
	"github.com/chronik/chronik/test/haystack"
)

// waitMax is far above what a starved machine needs, and below the time limit of a test.
const waitMax = 90 * time.Second

// scene is one cluster with its clients.
type scene struct {
	programs   Programs
	reach      client.Options // without servers
	loginFlags []string       // of the command line
	token      string         // of the admin listeners
	pages      http.Client

	life    context.Context // of all clients
	endLife context.CancelFunc

	members      registry[member]
	transactions registry[*kgo.Client]

	mu     sync.Mutex // guards paused, and the processes of nodes
	nodes  *cluster.Cluster
	paused map[int]bool
}

func await(ctx context.Context, look func(context.Context) error) error {
	return cluster.Await(ctx, waitMax, 20*time.Millisecond, look)
}

// answering are the nodes that run and are not paused.
func (c *scene) answering() []*cluster.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(c.nodes.Running(), func(n *cluster.Node) bool { return c.paused[n.ID] })
}

// servers is never empty: a client without servers would try Kafka's default address.
func (c *scene) servers() (addresses []string) {
	for _, n := range c.answering() {
		addresses = append(addresses, n.Addr)
	}
	if addresses == nil {
		return c.nodes.Addrs()
	}
	return addresses
}

// client is a new one each time, so that none has metadata from before a test's changes.
func (c *scene) client(more ...kgo.Opt) (*kgo.Client, error) {
	o := c.reach
	o.Servers, o.ID, o.Timeout = c.servers(), "shop", waitMax
	return kgo.NewClient(slices.Concat(o.Kafka(), haystack.ProducerOptions(), more, []kgo.Opt{kgo.WithContext(c.life)})...)
}

// page reads JSON from a node's admin listener.
func (c *scene) page(ctx context.Context, n *cluster.Node, path string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url(n)+path, nil)
	if err != nil {
		return err
	}
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := c.pages.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", request.URL, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

// settle waits until the nodes that answer have applied the same metadata. One of them has
// answered the last change, so then all have it.
func (c *scene) settle(ctx context.Context) error {
	return await(ctx, func(ctx context.Context) error {
		nodes := c.answering()
		if len(nodes) < 2 {
			return nil
		}
		states := make([]struct{ Applied uint64 }, len(nodes))
		for i, n := range nodes {
			if err := c.page(ctx, n, "debug/raft", &states[i]); err != nil {
				return err
			}
			if states[i] != states[0] {
				return fmt.Errorf("nodes %d and %d have applied different metadata", nodes[0].ID, n.ID)
			}
		}
		return nil
	})
}

// release ends a test's members and transactions. It fails if a node has ended by itself.
func (c *scene) release(ctx context.Context, _ struct{}) error {
	c.dismissClients(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes.Gone()
}

func (c *scene) dismissClients(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// Errors are expected: the test may have removed the member, or aborted the transaction.
	for _, m := range c.members.takeAll() {
		_ = m.leave(ctx)
	}
	for _, producer := range c.transactions.takeAll() {
		_ = producer.EndTransaction(ctx, kgo.TryAbort)
		producer.Close()
	}
}

func (c *scene) close() error {
	c.endLife() // so that no client waits for a node that is dead
	c.dismissClients(c.life)
	c.pages.CloseIdleConnections()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes.Close(false)
}
