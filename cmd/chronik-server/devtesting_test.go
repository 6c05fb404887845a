package main

import (
	"bufio"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	createOrders = `{"op":"create-topic","topic":"orders","partitions":1}`
	askLeader    = `{"op":"leader","topic":"orders","partition":0}`
	askWarnings  = `{"op":"warnings"}`
	healNetwork  = `{"op":"heal"}`
)

// testCluster is a process of "dev --test", seen from a test. It is killed after 50 s, before any of its own waits ends.
type testCluster struct {
	t         *testing.T
	ctx       context.Context
	process   *exec.Cmd
	stdin     io.WriteCloser
	stdout    io.ReadCloser
	lines     *bufio.Reader
	stderr    strings.Builder
	temporary string
	addresses struct {
		Bootstrap string   `json:"bootstrap"`
		Brokers   []string `json:"brokers"`
		Registry  string   `json:"registry"`
	}
}

func launchTestCluster(t *testing.T, flags ...string) *testCluster {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	t.Cleanup(cancel)
	c := &testCluster{t: t, ctx: ctx, temporary: t.TempDir()}
	c.process = exec.CommandContext(ctx, "chronik-server", append([]string{"dev", "--test"}, flags...)...)
	// A node that read these variables would not start.
	c.process.Env = append(os.Environ(), "TMPDIR="+c.temporary, "CHRONIK_NUM_PARTITIONS=many", "KAFKA_NODE_ID=none")
	c.process.Stderr = &c.stderr
	var err error
	c.stdin, err = c.process.StdinPipe()
	require.NoError(t, err)
	c.stdout, err = c.process.StdoutPipe()
	require.NoError(t, err)
	c.lines = bufio.NewReader(c.stdout)
	require.NoError(t, c.process.Start())
	return c
}

func (c *testCluster) ready() *testCluster {
	c.t.Helper()
	require.NoError(c.t, json.Unmarshal([]byte(c.read()), &c.addresses))
	return c
}

func (c *testCluster) read() string {
	c.t.Helper()
	line, err := c.lines.ReadString('\n')
	if err != nil {
		c.t.Fatalf("no answer: %v; the process: %v\n%s", err, c.process.Wait(), &c.stderr)
	}
	return strings.TrimSuffix(line, "\n")
}

func (c *testCluster) send(request string) {
	c.t.Helper()
	_, err := fmt.Fprintln(c.stdin, request)
	require.NoError(c.t, err)
}

// want sends a request, and returns its answer, which must contain part.
func (c *testCluster) want(request, part string) string {
	c.t.Helper()
	c.send(request)
	answer := c.read()
	if !strings.Contains(answer, part) {
		c.t.Fatalf("%.80s: got %s, want %s in it", request, answer, part)
	}
	return answer
}

func (c *testCluster) onNode(op string, id int) {
	c.t.Helper()
	c.want(fmt.Sprintf(`{"op":%q,"nodes":[%d]}`, op, id), "{}")
}

func (c *testCluster) leader() (id int) {
	c.t.Helper()
	_, err := fmt.Sscanf(c.want(askLeader, "leader"), `{"leader":%d}`, &id)
	require.NoError(c.t, err)
	return id
}

// wantOffset writes a record, which must get that offset.
func (c *testCluster) wantOffset(offset int64) {
	c.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.addresses.Bootstrap, ",")...), kgo.MetadataMinAge(20*time.Millisecond))
	require.NoError(c.t, err)
	defer client.Close()
	record, err := client.ProduceSync(c.ctx, &kgo.Record{Topic: "orders"}).First()
	if err != nil || record.Offset != offset {
		c.t.Fatalf("offset %d, %v; want %d", record.Offset, err, offset)
	}
}

func (c *testCluster) wantFiles(count int) {
	c.t.Helper()
	if left, err := os.ReadDir(c.temporary); err != nil || len(left) != count {
		c.t.Errorf("the temporary directory has %v, %v; want %d entries", left, err, count)
	}
}

func (c *testCluster) wantCleanEnd() {
	c.t.Helper()
	if err := c.process.Wait(); err != nil || c.stderr.Len() > 0 {
		c.t.Errorf("the process has ended with %v\n%s", err, &c.stderr)
	}
	c.wantFiles(0)
}

func (c *testCluster) end() {
	c.t.Helper()
	require.NoError(c.t, c.stdin.Close())
	c.wantCleanEnd()
}

func TestATestClusterReplacesItsLeader(t *testing.T) {
	t.Parallel()
	c := launchTestCluster(t).ready()
	c.want(createOrders, "{}")
	c.wantOffset(0)
	c.wantFiles(0)
	killed := c.leader()
	c.onNode("kill", killed)
	if _, err := new(net.Dialer).DialContext(c.ctx, "tcp", c.addresses.Brokers[killed-1]); err == nil || c.leader() == killed {
		t.Fatal("the killed node still serves")
	}
	c.wantOffset(1)
	if warnings := c.want(askWarnings, "kills nodes"); strings.Contains(warnings, "the process was killed") {
		t.Errorf("the killed node has logged: %s", warnings)
	}
	if warnings := c.want(askWarnings, `{"warnings":[`); strings.Contains(warnings, "kills nodes") {
		t.Errorf("a warning is repeated: %s", warnings)
	}
	c.onNode("restart", killed)
	c.onNode("partition", killed)
	c.want(healNetwork, "{}")
	if warnings := c.want(askWarnings, "restarts nodes"); !strings.Contains(warnings, "cuts nodes off") || !strings.Contains(warnings, "heals") {
		t.Errorf("a fault is missing: %s", warnings)
	}
	c.onNode("kill", killed%3+1) // the majority now needs the restarted node
	c.wantOffset(2)
	c.end()
}

// register registers a schema, and expects that status.
func (c *testCluster) register(subject string, status int) {
	c.t.Helper()
	url := c.addresses.Registry + "/subjects/" + subject + "/versions"
	request, err := http.NewRequestWithContext(c.ctx, http.MethodPost, url, strings.NewReader(`{"schema":"\"string\""}`))
	require.NoError(c.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	require.NoError(c.t, err)
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != status {
		c.t.Fatalf("%s: %s, %v: %s\n%s", subject, response.Status, err, body, c.want(askWarnings, ""))
	}
}

func TestATestClustersRegistryOutlastsAnyNode(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"kill", "partition"} {
		for id := 1; id <= 3; id++ {
			t.Run(fmt.Sprint(fault, id), func(t *testing.T) {
				t.Parallel()
				c := launchTestCluster(t).ready()
				c.register("before", http.StatusOK)
				c.onNode(fault, id)
				c.register("after", http.StatusOK)
				c.want(`{"op":"kill","nodes":[1,2,3]}`, "{}")
				c.register("none", http.StatusServiceUnavailable)
				c.end()
			})
		}
	}
}

func TestATestClusterGoesOnAfterBadRequests(t *testing.T) {
	t.Parallel()
	c := launchTestCluster(t, "--nodes", "1").ready()
	for request, cause := range map[string]string{
		``: "a JSON object", `kill 1`: "a JSON object", `[]`: "a JSON object", "\xff": "a JSON object", healNetwork + "{}": "a JSON object",
		`null`: "unknown op", `{"op":"stop"}`: "unknown op",
		`{"op":"kill"}`: "exactly the fields", `{"op":"kill","node":1}`: "exactly the fields", `{"op":"heal","nodes":[1]}`: "exactly the fields",
		`{"op":"kill","nodes":1}`: "list of integers", `{"op":"partition","nodes":[]}`: "at least one node",
		`{"op":"kill","nodes":[[1]]}`: "value of nodes/0", `{"op":"leader","topic":"a","partition":-1}`: "no partition -1",
		`{"op":"kill","nodes":[1,2]}`: "there is no node 2", `{"op":"restart","nodes":[1,1]}`: "named twice",
		`{"op":"create-topic","topic":"a b\u202e","partitions":1}`: "INVALID_TOPIC",
		`{"op":"create-topic","topic":"a","partitions":0}`:         "INVALID_PARTITIONS",
		strings.Repeat(" ", 3*requestBytesMax) + healNetwork:       "at most 4096 bytes",
	} {
		var answer map[string]string
		if err := json.Unmarshal([]byte(c.want(request, cause)), &answer); err != nil || answer["error"] == "" || strings.Contains(answer["error"], "Go ") {
			t.Errorf("%.80s: %v, %v", request, answer, err)
		}
	}
	c.want(createOrders, "{}")
	c.want(createOrders, "TOPIC_ALREADY_EXISTS")
	c.wantOffset(0)
	c.end()
}

func TestATestClusterReportsANodeThatFails(t *testing.T) {
	t.Parallel()
	c := launchTestCluster(t, "--on-disk").ready()
	c.onNode("kill", 2)
	data, err := filepath.Glob(filepath.Join(c.temporary, "*", "node2"))
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(data[0]))
	require.NoError(t, os.WriteFile(data[0], nil, 0o600))
	c.want(`{"op":"restart","nodes":[2]}`, `{"error":"node 2 has stopped: `)
	c.want(askWarnings, "node 2 has stopped")
	c.want(createOrders, "{}")
	c.end()
}

func TestATestClusterEndsWhileARequestWaits(t *testing.T) {
	t.Parallel()
	ends := map[string]func(*testCluster) error{
		"input":  func(c *testCluster) error { return c.stdin.Close() },
		"output": func(c *testCluster) error { return c.stdout.Close() },
	}
	if runtime.GOOS != "linux" {
		delete(ends, "output") // only the next answer shows it
	}
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			ends[s.String()] = func(c *testCluster) error { return c.process.Process.Signal(s) }
		}
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := launchTestCluster(t, "--on-disk").ready()
			c.wantFiles(1)
			c.want(`{"op":"kill","nodes":[1,2,3]}`, "{}")
			c.send(`{"op":"restart","nodes":[1]}`)
			require.NoError(t, end(c))
			c.wantCleanEnd()
		})
	}
}

func TestARequestForTheWarningsEndsAWait(t *testing.T) {
	t.Parallel()
	const killTwo, killAll = `{"op":"kill","nodes":[1,2]}`, `{"op":"kill","nodes":[1,2,3]}`
	for name, w := range map[string]struct{ fault, request, cause string }{
		"topic":     {healNetwork, `{"op":"leader","topic":"typo","partition":0}`, "does not exist"},
		"partition": {healNetwork, `{"op":"leader","topic":"orders","partition":1}`, "has no partition 1"},
		"majority":  {killTwo, `{"op":"leader","topic":"typo","partition":0}`, "no majority"},
		"no node":   {killAll, askLeader, "no majority"},
		"create":    {killTwo, `{"op":"create-topic","topic":"more","partitions":1}`, "more"},
		"restart":   {killAll, `{"op":"restart","nodes":[1]}`, "restart enough"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := launchTestCluster(t).ready()
			c.want(createOrders, "{}")
			c.want(w.fault, "{}")
			c.send(w.request)
			if answer := c.want(askWarnings, w.cause); !strings.Contains(answer, "has ended the wait") {
				t.Errorf("got %s", answer)
			}
			if answer := c.read(); !strings.Contains(answer, "The test") {
				t.Errorf("the warnings are %s", answer)
			}
			c.want(`{"op":"restart","nodes":[1,2,3]}`, "{}")
			c.end()
		})
	}
}

func TestATestClusterEndsDuringItsStart(t *testing.T) {
	t.Parallel()
	launchTestCluster(t, "--on-disk", "--nodes", "9").end()
}

// The topic is created only after the others have noticed the cut, which takes longer than lastAnswerWait and warningsWait.
func TestATestClusterAnswersAScript(t *testing.T) {
	t.Parallel()
	process := exec.CommandContext(t.Context(), "chronik-server", "dev", "--test", "-o", "broker.session.timeout.ms=4000")
	script := filepath.Join(t.TempDir(), "script")
	require.NoError(t, os.WriteFile(script, []byte(`{"op":"partition","nodes":[1]}`+"\r\n"+createOrders+"\n"+askWarnings), 0o600))
	input, err := os.Open(script)
	require.NoError(t, err)
	defer input.Close()
	process.Stdin = input
	out, err := process.Output()
	if _, answers, _ := strings.Cut(string(out), "\n"); err != nil || !strings.HasPrefix(answers, "{}\n{}\n"+`{"warnings"`) {
		t.Errorf("%v\n%s", err, out)
	}
}

// sleep stands in for a test runner: it alone holds the cluster's input open.
func TestATestClusterEndsWithAKilledRunner(t *testing.T) {
	t.Parallel()
	c := launchTestCluster(t, "--on-disk").ready()
	runner := exec.CommandContext(c.ctx, "sleep", "60")
	runner.Stdout = c.stdin
	require.NoError(t, runner.Start())
	c.send(askLeader)
	require.NoError(t, c.stdin.Close())
	c.wantFiles(1)
	require.NoError(t, runner.Process.Kill())
	_ = runner.Wait() // killed
	c.wantCleanEnd()
}

func TestTwentyTestClustersDoNotClash(t *testing.T) {
	t.Parallel()
	var clusters []*testCluster
	for range 20 {
		clusters = append(clusters, launchTestCluster(t))
	}
	for _, c := range clusters {
		c.ready().want(createOrders, "{}")
		c.wantOffset(0)
	}
	for _, c := range clusters {
		c.end()
	}
}

func TestATestClusterSaysWhyItDoesNotStart(t *testing.T) {
	t.Parallel()
	taken, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for flags, cause := range map[string]string{
		"--nodes 10": "1 to 9 nodes", "-o num.partition=1": "did you mean num.partitions", "-o log.dir=x": "log.dir cannot be set",
		"-o secret": "takes name=value", "--kafka-port 1": "leave out --kafka-port", "--http-port 1": "leave out --http-port",
		"--data-dir x": "leave out --data-dir", "--log-format json": "unless --log-level", "--log-level loud": "debug, info",
		"-o kafka.port=1": "kafka.port cannot be set", "-o log.level=debug": "use --log-level",
		"-o process.roles=controller": "process.roles cannot be set", "--nodes 1 -o process.roles=controller": "process.roles cannot be set",
		"--nodes 1 -o process.roles=broker":                            "process.roles cannot be set",
		"--nodes 1 -o zookeeper.connect=localhost:1,localhost:2":       "zookeeper.connect cannot be set",
		"--nodes 1 -o controller.quorum.bootstrap.servers=localhost:1": "bootstrap.servers cannot be set",
		"--test=false": "--on-disk needs --test", "-o admin.addr=" + taken.Addr().String(): taken.Addr().String(),
	} {
		c := launchTestCluster(t, append(strings.Fields(flags), "--on-disk")...)
		out, err := io.ReadAll(c.stdout)
		require.NoError(t, err)
		if c.process.Wait() == nil || len(out) > 0 || !strings.Contains(c.stderr.String(), cause) {
			t.Errorf("%s: %v, %s%s; want a failure with %q", flags, c.process.ProcessState, out, &c.stderr, cause)
		}
		c.wantFiles(0)
	}
}

func TestATestClusterLogsOnRequest(t *testing.T) {
	t.Parallel()
	c := launchTestCluster(t, "--nodes", "1", "--log-level", "info", "--log-format", "json").ready()
	require.NoError(t, c.stdin.Close())
	if err := c.process.Wait(); err != nil || !strings.Contains(c.stderr.String(), `"msg":"chronik is ready"`) {
		t.Errorf("%v\n%s", err, &c.stderr)
	}
}
