package tenants

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/process"
	"github.com/chronik/chronik/internal/tools/setup"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/cgroup"
)

// The users. The two tenants may do everything with the topics, groups and transactional ids that begin with their names, and
// each has a topic of that very name, with one partition.
const (
	administrator = setup.Administrator
	careless      = "careless"
	neighbour     = "neighbour"
)

const defaultMemoryMiB = 512

// isChosen reports whether a load's name contains the text of CHRONIK_TENANTS, which is empty by default.
func isChosen(l load) bool { return strings.Contains(l.name, os.Getenv("CHRONIK_TENANTS")) }

// trial is one load on one node, which `chronik-server init` has secured.
type trial struct {
	*harness.Check
	node *cluster.Node // its Addr asks for a certificate
	// saslAddr asks for a password, and httpAddr is http.addr. Both have TLS.
	saslAddr, httpAddr string
	dir                string // what init has written
	cleanups           []func()
}

func runTrial(c *harness.Check, l load) {
	group, err := cgroup.NewMemory(cmp.Or(l.memoryMiB, defaultMemoryMiB) << 20)
	c.NoError(err)
	defer group.Remove() // an empty cgroup that stays harms nothing
	programs, err := cluster.Bare()
	c.NoError(err)
	defer programs.Close(c.Options.Keep)
	t := &trial{Check: c, dir: filepath.Join(programs.Dir, "secure")}
	defer t.cleanUp()
	defer func() { // a node that was killed is the cause of whatever else has failed
		if t.node != nil {
			c.NoError(t.node.UnexpectedExit())
		}
	}()
	t.prepare(programs, group.Inside(l.files), l.settings)
	t.start()
	t.addTenants()

	t.neighbourIsServed()
	stop := t.keepNeighbourBusy()
	l.run(t)
	t.neighbourIsServed()
	t.NoError(stop())
	if peak, err := process.ResidentBytesMax(t.node.PID()); err == nil && c.Options.Keep {
		fmt.Printf("kept %s; the node had at most %.0f MiB\n", programs.Dir, peak/(1<<20))
	}
	t.cleanUp()

	t.StopNodes(t.node)
	t.start()
	t.neighbourIsServed()
	if l.afterRestart != nil {
		l.afterRestart(t)
	}
}

// prepare writes the node's files, and moves its listeners to free ports.
func (t *trial) prepare(programs *cluster.Cluster, prefix, settings []string) {
	server := t.ServerPath()
	t.Exec(command.Line{Args: []string{server, "init", "--dir", t.dir}})
	for _, user := range []string{careless, neighbour} {
		t.Exec(command.Line{Args: []string{server, "init", "user", user, "--dir", t.dir}})
	}
	addr, raftAddr := t.FreeAddress("localhost"), t.FreeAddress("localhost")
	t.saslAddr, t.httpAddr = t.FreeAddress("localhost"), t.FreeAddress("localhost")
	listeners := "SSL://" + addr + ",SASL_SSL://" + t.saslAddr
	file := filepath.Join(t.dir, "node1", setup.ServerFile)
	t.node = programs.AddProgram(addr, nil, append(prefix, server, "--config", file)...)
	t.WriteSettings(file, slices.Concat([]string{
		t.ReadFile(file), harness.NoRebalanceDelay, "listeners=" + listeners, "advertised.listeners=" + listeners,
		"raft.addr=" + raftAddr, "peers=1@" + raftAddr, "admin.addr=" + t.node.AdminAddr(), "offsets.topic.num.partitions=1",
		"http.addr=" + t.httpAddr, "http.ssl.keystore.location=" + filepath.Join(t.dir, "node1", "keystore.pem"),
	}, settings))
}

func (t *trial) start() {
	t.NoError(t.node.Start())
	t.NoError(t.node.AwaitReady(t.Ctx))
}

func (t *trial) addTenants() {
	admin := kadm.NewClient(t.client(administrator))
	defer admin.Close()
	for _, user := range []string{careless, neighbour} {
		created, err := admin.CreateACLs(t.Ctx, kadm.NewACLs().Allow("User:"+user).Operations(kadm.OpAll).
			Topics(user).Groups(user).TransactionalIDs(user).ResourcePatternType(kadm.ACLPatternPrefixed))
		for _, result := range created {
			err = errors.Join(err, result.Err)
		}
		t.NoError(err)
		_, err = admin.CreateTopic(t.Ctx, 1, 1, nil, user)
		t.NoError(err)
	}
}

// atEnd has f called before the node restarts, or when the trial ends.
func (t *trial) atEnd(f func()) { t.cleanups = append(t.cleanups, f) }

func (t *trial) cleanUp() {
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
	t.cleanups = nil
}

func (t *trial) commandConfig(user string) string {
	return filepath.Join(t.dir, "users", user, setup.ClientFile)
}

// tlsOf returns a configuration that trusts the node, and has the user's certificate.
func (t *trial) tlsOf(user string) *tls.Config {
	options, err := client.ReadCommandConfig(t.commandConfig(user))
	t.NoError(err)
	options.TLS.ServerName = "localhost"
	return options.TLS
}

// client returns a user's client, which is closed at the end.
func (t *trial) client(user string, options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(t.node.Addr), kgo.DialTLSConfig(t.tlsOf(user)))...)
	t.NoError(err)
	t.atEnd(c.Close)
	return c
}

// dial opens a connection for rawkafka, which is closed at the end.
func (t *trial) dial(as *tls.Config) (net.Conn, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: serviceTimeout}, "tcp", t.node.Addr, as)
	if err != nil {
		return nil, err
	}
	t.atEnd(func() { _ = conn.NetConn().Close() })
	return conn, nil
}

// chronik returns a user's command line.
func (t *trial) chronik(user string, args ...string) command.Line {
	return harness.ChronikLine(t.ServerPath(), t.node.Addr, append([]string{"--command-config", t.commandConfig(user)}, args...)...)
}
