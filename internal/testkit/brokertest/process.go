package brokertest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes"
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
	out, err := exec.Command("go", "build", "-pgo=off", "-o", binary, "github.com/chronik/chronik/cmd/chronik-server").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return binary, nil
})

// builtDir is where this process's Build compiles to; Main removes it.
func builtDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprint("brokertest-", os.Getpid()))
}

// Main runs the tests of a package that uses Build.
func Main(m *testing.M) int {
	defer os.RemoveAll(builtDir()) //nolint:errcheck // a temporary directory
	return m.Run()
}

// FreePort is a port that nobody listens on at this moment (nodes.FreePort).
func FreePort(t testing.TB) string {
	t.Helper()
	port, err := nodes.FreePort()
	must(t, err)
	return strconv.Itoa(port)
}

// Process is a chronik-server process.
type Process struct {
	t       testing.TB
	command []string
	process *nodes.Process
	read    chan struct{} // closed when its output has ended

	mu   sync.Mutex
	more *sync.Cond
	log  []string
	over bool // the output has ended
}

// Launch starts a process. It is killed when the test ends.
func Launch(t testing.TB, binary string, args ...string) *Process {
	t.Helper()
	p := &Process{t: t, command: append([]string{binary}, args...), read: make(chan struct{})}
	p.more = sync.NewCond(&p.mu)
	var err error
	if p.process, err = (nodes.Program{Name: "the process", Args: p.command, Line: p.hear}).Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	go p.watch()
	return p
}

func (p *Process) hear(line []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = append(p.log, string(line))
	p.more.Broadcast()
}

func (p *Process) watch() {
	defer close(p.read)
	<-p.process.Ended()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.over = true
	p.more.Broadcast()
}

// StartProcess starts a process and waits until it says that it is ready.
func StartProcess(t testing.TB, binary string, args ...string) *Process {
	t.Helper()
	p := Launch(t, binary, args...)
	p.Await(readyMessage)
	return p
}

const readyMessage = "chronik is ready"

// Await waits until the process has logged a line that contains text.
func (p *Process) Await(text string) {
	p.t.Helper()
	late := false
	timer := time.AfterFunc(startMax, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		late = true
		p.more.Broadcast()
	})
	defer timer.Stop()
	p.mu.Lock()
	defer p.mu.Unlock()
	for seen := 0; ; p.more.Wait() {
		for ; seen < len(p.log); seen++ {
			if strings.Contains(p.log[seen], text) {
				return
			}
		}
		switch {
		case p.over:
			p.t.Fatalf("the process ended and has not said %q:\n%s", text, strings.Join(p.log, "\n"))
		case late:
			p.t.Fatalf("the process has not said %q in time:\n%s", text, strings.Join(p.log, "\n"))
		}
	}
}

// Log is what the process has written.
func (p *Process) Log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.log, "\n")
}

// Kill is kill -9; it returns when the process is gone.
func (p *Process) Kill() {
	_ = p.process.Kill() // it may have ended by itself
	<-p.read
}

// Interrupt is Ctrl+C; it returns the process's exit error once it is gone.
func (p *Process) Interrupt(ctx context.Context) error {
	if err := p.process.Interrupt(); err != nil {
		return err
	}
	return p.Ended(ctx)
}

// Ended waits until the process is gone, and returns its exit error.
func (p *Process) Ended(ctx context.Context) error {
	select {
	case <-p.read:
		if state := p.process.State(); !state.Success() {
			return &exec.ExitError{ProcessState: state}
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the process did not stop: %w\n%s", ctx.Err(), p.Log())
	}
}
