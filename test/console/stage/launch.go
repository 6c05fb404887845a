package stage

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/nodes/cluster"
	"github.com/chronik/chronik/internal/nodes/command"
	"github.com/chronik/chronik/internal/setup"
)

// plan is the cluster that a test asks for.
type plan struct {
	Size     int
	Settings map[string]string
	Secured  bool
}

// flags have groups form within a fraction of a second, unless the plan says otherwise.
func (p plan) flags() (flags []string) {
	settings := map[string]string{"offsets.topic.num.partitions": "6", "group.streams.initial.rebalance.delay.ms": "0"}
	settings["broker.session.timeout.ms"] = "120000" // a busy machine must not fence a node
	for _, kind := range []string{"consumer", "share", "streams"} {
		settings["group."+kind+".heartbeat.interval.ms"] = fmt.Sprint(heartbeatEvery.Milliseconds())
		settings["group."+kind+".min.heartbeat.interval.ms"] = fmt.Sprint(heartbeatEvery.Milliseconds())
		settings["group."+kind+".assignment.interval.ms"] = "0"
	}
	maps.Copy(settings, p.Settings)
	for name, value := range settings {
		flags = append(flags, "-o", name+"="+value)
	}
	return flags
}

func (s *Stage) launch(ctx context.Context, p plan) (_ any, err error) {
	c := &scene{programs: s.programs, paused: map[int]bool{}}
	switch {
	case p.Secured:
		c.nodes, err = cluster.Bare()
	case p.Size == 1:
		c.nodes, err = cluster.OneChronik(s.programs.Server)
	default:
		c.nodes, err = cluster.Chronik(s.programs.Server)
	}
	if err != nil {
		return nil, err
	}
	c.life, c.endLife = context.WithCancel(context.Background())
	if err := c.startAll(ctx, p); err != nil {
		return nil, errors.Join(err, c.close())
	}
	id := rand.Text()
	s.scenes.put(id, c)
	var nodes []any
	for _, n := range c.nodes.Nodes {
		nodes = append(nodes, map[string]any{"id": n.ID, "url": c.url(n), "address": n.Addr, "log": n.LogPath})
	}
	return map[string]any{"id": id, "dir": c.nodes.Dir, "nodes": nodes}, nil
}

func (c *scene) startAll(ctx context.Context, p plan) error {
	if p.Secured {
		if err := c.secure(ctx, p.Size); err != nil {
			return err
		}
	}
	c.pages.Transport = &http.Transport{TLSClientConfig: c.reach.TLS}
	var ids []int
	for _, n := range c.nodes.Nodes {
		n.Configure(p.flags()...)
		ids = append(ids, n.ID)
	}
	if err := c.nodes.Start(ctx, ids...); err != nil {
		return err
	}
	for _, n := range c.nodes.Nodes {
		if err := await(ctx, func(ctx context.Context) error { return c.page(ctx, n, "readyz", new(any)) }); err != nil {
			return err
		}
	}
	return c.settle(ctx)
}

// secure adds the nodes that `chronik-server init` describes, and takes the administrator's files.
func (c *scene) secure(ctx context.Context, size int) error {
	port, err := cluster.FreePorts(int(setup.SASLPort) + size)
	if err != nil {
		return err
	}
	dir := filepath.Join(c.nodes.Dir, "secure")
	line := []string{c.programs.Server, "init", "--dir", dir, "--nodes", strconv.Itoa(size), "--kafka-port", strconv.Itoa(port)}
	if err := command.Succeed(ctx, command.Line{Args: line}); err != nil {
		return err
	}
	for i := range size {
		c.nodes.ByHand(fmt.Sprint("localhost:", port+i), nil, c.programs.Server, "--config", filepath.Join(dir, fmt.Sprint("node", i+1), setup.ServerFile))
	}
	config, tokenFile := filepath.Join(dir, "users", setup.Administrator, setup.ClientFile), filepath.Join(dir, "node1", setup.TokenFile)
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return err
	}
	c.token, c.loginFlags = strings.TrimSpace(string(token)), []string{"--command-config", config, "--admin-token-file", tokenFile}
	c.reach, err = client.ReadCommandConfig(config)
	return err
}

// url is that of a node's admin listener.
func (c *scene) url(n *cluster.Node) string {
	scheme := "http"
	if c.reach.TLS != nil {
		scheme = "https"
	}
	host, port, _ := net.SplitHostPort(n.Addr) // both were made here
	number, _ := strconv.Atoi(port)
	return fmt.Sprintf("%s://%s:%d/", scheme, host, number+int(setup.AdminPort))
}
