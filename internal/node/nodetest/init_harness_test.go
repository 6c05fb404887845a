package nodetest_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/tools/setup"
)

// initCluster runs processes with the files of `chronik-server init`, changed in their ports alone.
type initCluster struct {
	t     *testing.T
	ctx   context.Context
	dir   string            // where commands are run
	moved map[string]string // the free address for each that init has chosen
	nodes map[int]*brokertest.Process
}

func newInitCluster(t *testing.T, flags ...string) *initCluster {
	t.Helper()
	c := &initCluster{t: t, dir: t.TempDir(), moved: make(map[string]string), nodes: make(map[int]*brokertest.Process)}
	c.run(flags...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	c.ctx = ctx
	return c
}

// run runs `chronik-server init`.
func (c *initCluster) run(args ...string) {
	c.t.Helper()
	command := exec.Command(brokertest.Build(c.t), append([]string{"init"}, args...)...)
	command.Dir = c.dir
	if out, err := command.CombinedOutput(); err != nil {
		c.t.Fatalf("init %v: %v\n%s", args, err, out)
	}
}

func (c *initCluster) file(holder, name string) string {
	return filepath.Join(c.dir, "secure", holder, name)
}

func (c *initCluster) move(address string) string {
	if c.moved[address] == "" {
		c.moved[address] = "localhost:" + brokertest.FreePort(c.t)
	}
	return c.moved[address]
}

func (c *initCluster) address(id int, port setup.Port) string {
	return c.move(fmt.Sprint("localhost:", 9091+id+int(port)))
}

// start starts nodes, and waits until their probes say that they are ready.
func (c *initCluster) start(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		path := c.file(fmt.Sprint("node", id), setup.ServerFile)
		if c.nodes[id] == nil {
			text, err := os.ReadFile(path)
			require.NoError(c.t, err)
			require.NoError(c.t, os.WriteFile(path, []byte(regexp.MustCompile(`localhost:\d+`).ReplaceAllStringFunc(string(text), c.move)), 0o600))
		}
		c.nodes[id] = brokertest.Launch(c.t, brokertest.Build(c.t), "--config", path, "--log-format", "text", "--override",
			brokertest.LongSessionTimeout)
	}
	for _, id := range ids {
		c.nodes[id].AwaitReady()
		c.await("the node is ready", func() bool { return c.page(id, "/readyz", "") == http.StatusOK })
	}
}

func (c *initCluster) await(what string, holds func() bool) {
	c.t.Helper()
	require.Eventually(c.t, func() error {
		if holds() {
			return nil
		}
		return fmt.Errorf("waited in vain until %s; node 1 says:\n%s", what, c.nodes[1].Log())
	})
}

// identity loads the current certificate of a node or user.
func (c *initCluster) identity(holder string) tls.Certificate {
	c.t.Helper()
	own, err := tls.LoadX509KeyPair(c.file(holder, setup.KeystoreFile), c.file(holder, setup.KeystoreFile))
	require.NoError(c.t, err)
	return own
}

// showing returns a TLS configuration that trusts the nodes, and presents a certificate even if they ask for another
// CA's.
func (c *initCluster) showing(own tls.Certificate) *tls.Config {
	c.t.Helper()
	roots, err := certificate.Source{File: c.file("users/admin", setup.NodesCAFile)}.Authorities()
	require.NoError(c.t, err)
	return &tls.Config{RootCAs: roots,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }}
}

// page returns the status of a page of the admin listener.
func (c *initCluster) page(id int, path, token string) int {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.ctx, http.MethodGet, "https://"+c.address(id, setup.AdminPort)+path, nil)
	require.NoError(c.t, err)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := (&http.Transport{TLSClientConfig: c.showing(tls.Certificate{}), DisableKeepAlives: true}).RoundTrip(request)
	require.NoError(c.t, err)
	response.Body.Close()
	return response.StatusCode
}

// client connects with a file for --command-config.
func (c *initCluster) client(file string, port setup.Port, opts ...kgo.Opt) *testclient.Client {
	c.t.Helper()
	var flags client.Flags
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.Add(set)
	require.NoError(c.t, set.Parse([]string{"--command-config", file, "--bootstrap-servers", c.address(1, port)}))
	o, err := flags.Options()
	require.NoError(c.t, err)
	return brokertest.Client(c.t, "", append(o.Kafka(), opts...)...)
}

func (c *initCluster) user(name string, opts ...kgo.Opt) *testclient.Client {
	c.t.Helper()
	return c.client(c.file("users/"+name, setup.ClientFile), setup.SSLPort, opts...)
}
