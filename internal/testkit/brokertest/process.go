package brokertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Build is the path of chronik-server, compiled once for the package's tests.
func Build(t testing.TB) string {
	t.Helper()
	require.NotShort(t)
	binary, err := built()
	must(t, err)
	return binary
}

var built = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(builtDir(), "chronik-server")
	// Git may refuse a checkout of another user, and symbols would only make the link slower.
	out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", binary,
		"github.com/chronik/chronik/cmd/chronik-server").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return binary, nil
})

// builtDir is where this process's Build compiles to; Main removes it.
func builtDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprint("brokertest-", os.Getpid()))
}

// testsAtOnce is how many tests with nodes run in parallel. Go's default is one for each core. But such tests mostly wait, and
// many more would not fit into 1024 open files.
const testsAtOnce = "7"

// Main runs the tests of a package that uses Build, or whose tests start nodes in parallel.
func Main(m *testing.M) int {
	_ = flag.Set("test.parallel", testsAtOnce) // the command line is parsed later, and overrides it
	defer os.RemoveAll(builtDir())             //nolint:errcheck // a temporary directory
	return m.Run()
}

// FreePort is a port that nobody listens on at this moment, and that no other test is given until this one ends.
func FreePort(t testing.TB) string {
	t.Helper()
	port, release, err := nodes.ReservePort()
	must(t, err)
	t.Cleanup(release)
	return strconv.Itoa(port)
}

// Process is one run of chronik-server, which is killed when the test ends.
type Process struct {
	T  testing.TB     // the test that it belongs to
	OS *nodes.Process // for signals

	command string
}

// Launch starts a process with a literal command line, and does not wait for it. A test that fails shows its log.
func Launch(t testing.TB, binary string, args ...string) *Process {
	t.Helper()
	spec := cluster.Spec{LogPath: filepath.Join(t.TempDir(), "node.log")}
	node := cluster.ProgramNode(spec, append([]string{binary}, args...)...)
	must(t, node.Start())
	p := &Process{T: t, command: node.CommandLine(), OS: node.Process()}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s has logged:\n%s", p.command, p.Log())
		}
	})
	return p
}

// StartProcess starts a process and waits until it says that it is ready.
func StartProcess(t testing.TB, binary string, args ...string) *Process {
	t.Helper()
	p := Launch(t, binary, args...)
	p.AwaitReady()
	return p
}

// AwaitReady waits until the process says that it serves clients.
func (p *Process) AwaitReady() {
	p.T.Helper()
	p.Await(cluster.ReadyMessage)
}

// Await waits until the process has logged a line that contains text.
func (p *Process) Await(text string) {
	p.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startMax)
	defer cancel()
	if err := p.OS.AwaitLog(ctx, text); err != nil {
		p.T.Fatalf("%s: %v", p.command, err)
	}
}

// Log is what the process has written.
func (p *Process) Log() string {
	p.T.Helper()
	log, err := p.OS.Log()
	must(p.T, err)
	return strings.TrimSuffix(log, "\n")
}

// Kill is kill -9; it returns when the process is gone.
func (p *Process) Kill() {
	_ = p.OS.Kill() // it may have ended by itself
}

// Interrupt is Ctrl+C; it returns the process's exit error once it is gone.
func (p *Process) Interrupt(ctx context.Context) error {
	if err := p.OS.Interrupt(); err != nil {
		return err
	}
	return p.Ended(ctx)
}

// Ended waits until the process is gone, and returns its exit error.
func (p *Process) Ended(ctx context.Context) error {
	select {
	case <-p.OS.Ended():
		if state := p.OS.State(); !state.Success() {
			return &exec.ExitError{ProcessState: state}
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the process did not stop: %w\n%s", ctx.Err(), p.Log())
	}
}
