package examples

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/setup"
	"github.com/chronik/chronik/test/interop/harness"
)

// login is how an example connects.
type login string

const (
	plain       login = "plain"
	certificate login = "with a certificate"
	password    login = "with a password"
)

const (
	user = "shop"
	// userPassword has the characters that Java's JAAS syntax and HTTP's Basic login treat specially.
	userPassword = `change "me"\:`
)

// trial is one check, with a node of its own, since the examples' topics and groups have fixed names.
type trial struct {
	*harness.Check
	dir       string // the copy of the example's folder
	processes *cluster.Cluster
	addr      string   // the node's plain listener, or the one for certificates
	env       []string // added to the examples' environment
	secure    string   // the directory of chronik-server init; empty for a plain node
	admin     []kgo.Opt
	adminArgs []string // the same login, for chronik
}

func try(s *harness.Suite, dir string, as login, e example) {
	s.Check(e.name+", "+string(as), func(c *harness.Check) {
		processes, err := cluster.Bare()
		c.NoError(err)
		defer processes.Close(c.Options.Keep)
		t := &trial{Check: c, dir: dir, processes: processes, addr: c.FreeAddress("localhost"), env: []string{quickJVM}}
		defer t.killGroups()
		t.admin = []kgo.Opt{kgo.SeedBrokers(t.addr)}
		if as == plain {
			t.startPlain()
		} else {
			t.startSecured(as)
		}
		e.run(t)
	})
}

func (t *trial) startNode(args ...string) {
	args = append([]string{t.ServerPath(), "-o", harness.NoRebalanceDelay, "-o", "offsets.topic.num.partitions=1"}, args...)
	node := t.processes.AddProgram(t.addr, nil, args...)
	t.NoError(node.Start())
	t.NoError(node.AwaitReady(t.Ctx))
}

func (t *trial) startPlain() {
	registry := t.FreeAddress("localhost")
	t.startNode("-o", "listeners=PLAINTEXT://"+t.addr, "--http-addr", registry)
	t.env = append(t.env, "EXAMPLE_BROKERS="+t.addr, "SCHEMA_REGISTRY_URL=http://"+registry)
}

func (t *trial) startSecured(as login) {
	t.secure = filepath.Join(t.processes.Dir, "secure")
	t.Exec(command.Line{Args: []string{t.ServerPath(), "init", "--dir", t.secure, "--kafka-port", strings.TrimPrefix(t.addr, "localhost:")}})
	t.Exec(command.Line{Args: []string{t.ServerPath(), "init", "user", user, "--dir", t.secure}})
	sasl, raft, registry := t.FreeAddress("localhost"), t.FreeAddress("localhost"), t.FreeAddress("localhost")
	listeners := "SSL://" + t.addr + ",SASL_SSL://" + sasl
	node := filepath.Join(t.secure, "node1")
	// The listeners that init puts at fixed distances move to free ports.
	t.startNode("--config", filepath.Join(node, setup.ServerFile), "-o", "listeners="+listeners, "-o", "advertised.listeners="+listeners,
		"-o", "raft.addr="+raft, "-o", "peers=1@"+raft, "--http-addr", registry,
		"-o", "http.ssl.keystore.location="+filepath.Join(node, setup.KeystoreFile),
		"-o", "http.ssl.truststore.location="+filepath.Join(node, setup.UsersCAFile))

	config := filepath.Join(t.secure, "users", setup.Administrator, setup.ClientFile)
	options, err := client.ReadCommandConfig(config)
	t.NoError(err)
	t.admin, t.adminArgs = append(t.admin, kgo.DialTLSConfig(options.TLS)), []string{"--command-config", config}
	t.env = append(t.env, "SCHEMA_REGISTRY_URL=https://"+registry)
	if as == certificate {
		t.env = append(t.env, "EXAMPLE_BROKERS="+t.addr, "EXAMPLE_USER_DIR="+t.userDir())
		return
	}
	t.chronik(userPassword, "user", "create", user)
	t.env = append(t.env, "EXAMPLE_BROKERS="+sasl, "EXAMPLE_USER="+user, "EXAMPLE_PASSWORD="+userPassword,
		"EXAMPLE_CA_FILE="+filepath.Join(t.userDir(), setup.NodesCAFile))
}

func (t *trial) userDir() string { return filepath.Join(t.secure, "users", user) }

// chronik runs a command of chronik as the administrator.
func (t *trial) chronik(stdin string, args ...string) string {
	line := harness.ChronikLine(t.ServerPath(), t.addr, slices.Concat(t.adminArgs, args)...)
	line.Name, line.Stdin = "chronik "+strings.Join(args, " "), stdin
	return t.Exec(line)
}

// grant gives the user of a secured node the rights that these flags of chronik acl create name.
func (t *trial) grant(flags string) {
	if t.secure != "" {
		t.chronik("", strings.Fields("acl create --principal "+user+" "+flags)...)
	}
}

// client returns a client of the administrator. The caller closes it.
func (t *trial) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(slices.Concat(t.admin, options)...)
	t.NoError(err)
	return c
}

// records returns the committed records of a topic, each as its key and value.
func (t *trial) records(topic string, flags ...string) string {
	return t.chronik("", append([]string{"topic", "consume", topic, "-e", "-f", `%k %v\n`}, flags...)...)
}

// line returns a shell command that runs in the example's folder.
func (t *trial) line(shell string) command.Line {
	return command.Line{Name: shell, Args: []string{"sh", "-c", "exec " + shell}, Dir: t.dir, Env: t.env, Limit: harness.SettleTimeout}
}

// start runs a shell command in the example's folder, in the background.
func (t *trial) start(shell string) *nodes.Process {
	program := t.processes.AddProgram("", t.env, "sh", "-c", `cd "$0" && exec `+shell, t.dir)
	t.NoError(program.Start())
	return program.Process()
}

// await waits for a condition that a running program is to bring about.
func (t *trial) await(p *nodes.Process, condition func() error) {
	t.Await(func() error {
		t.NoError(p.UnexpectedExit())
		if err := condition(); err != nil {
			return errors.Join(err, errors.New(p.Last(command.TailLines)))
		}
		return nil
	})
}

// awaitCommits waits until a group has committed offsets that add up to count.
func (t *trial) awaitCommits(p *nodes.Process, group string, count int64) {
	admin := kadm.NewClient(t.client())
	defer admin.Close()
	t.await(p, func() error {
		offsets, err := admin.FetchOffsets(t.Ctx, group)
		var sum int64
		offsets.Each(func(o kadm.OffsetResponse) { sum += max(o.At, 0) })
		return errors.Join(err, harness.ErrorUnless(sum == count, "%s has committed %d records, want %d", group, sum, count))
	})
}

// interrupt signals a program's process group, waits for its end, and returns the lines of its output that match.
// So that both signals are tried, it sends Ctrl+C's with a plain node, and SIGTERM with a secured one.
func (t *trial) interrupt(p *nodes.Process, pattern string) string {
	signal := syscall.SIGINT
	if t.secure != "" {
		signal = syscall.SIGTERM
	}
	t.NoError(syscall.Kill(-p.PID(), signal))
	t.NoError(harness.ErrorUnless(p.EndsWithin(harness.SettleTimeout), "it runs on after the signal %q", signal))
	log, err := p.Log()
	t.NoError(err)
	t.Note(log)
	return strings.Join(regexp.MustCompile("(?m)^(?:"+pattern+")$").FindAllString(log, -1), "\n")
}

// killGroups kills what a failed check has left running, with the children of npm.
func (t *trial) killGroups() {
	for _, program := range t.processes.Running() {
		if program.Process().Running() {
			_ = syscall.Kill(-program.PID(), syscall.SIGKILL) // it may end meanwhile
		}
	}
}

// shown fails unless a page of the manual has a block with these lines, in any order.
func (t *trial) shown(page, output string) {
	sorted := func(text string) []string { return slices.Sorted(strings.SplitSeq(strings.TrimSpace(text), "\n")) }
	text := t.ReadFile(filepath.Join(t.Tools.Checkout(), "docs", page))
	found := slices.ContainsFunc(strings.Split(text, "```"), func(block string) bool {
		return slices.Equal(sorted(strings.TrimPrefix(block, "text")), sorted(output))
	})
	t.NoError(harness.ErrorUnless(found, "%s does not show this output:\n%s", page, output))
}
