package proxies

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// proxyAddress is the address from which HAProxy connects to the node.
const proxyAddress = "127.0.0.2"

// Install unpacks Debian's HAProxy and its less common libraries. Installing the package would start a service.
func Install(ctx context.Context, t *toolchain.Tools) (err error) {
	t.HAProxy, err = t.Unpacked(ctx, "haproxy", filepath.Join(t.Sources, "haproxy", "debian.txt"))
	return errors.Join(err, t.Need(ctx, "openssl", "openssl"))
}

// route is a port of HAProxy that leads to a listener of the node.
type route struct {
	name string
	// server has the options of HAProxy's server line, and check a line that says how its health is checked.
	server, check string
	tls           bool
	front, back   string // host:port
}

// startHAProxy starts HAProxy on loopback, with a socket for its statistics in the directory of programs.
func startHAProxy(c *harness.Check, programs *cluster.Cluster, routes []*route) {
	var config strings.Builder
	config.WriteString("global\n maxconn 100\n nbthread 1\n stats socket unix@stats\n" +
		"defaults\n mode tcp\n timeout connect 30s\n timeout check 30s\n timeout client 5m\n timeout server 5m\n" +
		" source " + proxyAddress + "\n default-server inter 200ms fall 100\n")
	for _, r := range routes {
		fmt.Fprintf(&config, "listen %s\n bind %s\n %s\n server node %s %s\n", r.name, r.front, r.check, r.back, r.server)
	}
	libraries, err := filepath.Glob(filepath.Join(c.Tools.HAProxy, "usr", "lib", "*-linux-*"))
	c.NoError(err)
	haproxy := programs.AddProgram(routes[0].front, []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":")},
		filepath.Join(c.Tools.HAProxy, "usr", "sbin", "haproxy"), "-db", "-f", c.WriteFile(filepath.Join(programs.Dir, "haproxy.cfg"), config.String()))
	c.NoError(haproxy.Start())
	c.NoError(haproxy.AwaitListening(c.Ctx))
}

// statistics returns HAProxy's table of routes and servers, as CSV.
func statistics(c *harness.Check, dir string) string {
	conn, err := net.Dial("unix", filepath.Join(dir, "stats"))
	c.NoError(err)
	defer conn.Close()
	_, err = io.WriteString(conn, "show stat\n")
	c.NoError(err)
	table, err := io.ReadAll(conn)
	c.NoError(err)
	return string(table)
}
