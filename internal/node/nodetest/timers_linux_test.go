package nodetest_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// The kernel may be late with a node's timers, unless somebody has chosen how late
// (docs/adr/0023). The process is the one that was started, by its id, name and arguments.
func TestTimersOfANodeMayBeLate(t *testing.T) {
	t.Parallel()
	const linux, chosen = 50_000, 200_000 // nanoseconds
	for given, want := range map[uintptr]int{linux: 1_000_000, chosen: chosen} {
		node := exec.Command(brokertest.Build(t), "--data-dir", t.TempDir(), "--kafka-port", "0", "--admin-addr", "none", "--log-format", "text")
		said, err := node.StderrPipe()
		require.NoError(t, err)
		startWithSlack(t, node, given, linux)
		for lines := bufio.NewScanner(said); lines.Scan() && !strings.Contains(lines.Text(), cluster.ReadyMessage); {
			continue
		}
		proc := filepath.Join("/proc", fmt.Sprint(node.Process.Pid))
		of := func(file string) string {
			text, err := os.ReadFile(filepath.Join(proc, file))
			require.NoError(t, err)
			return strings.TrimSpace(string(text))
		}
		if _, err := os.ReadFile(filepath.Join(proc, "timerslack_ns")); errors.Is(err, os.ErrPermission) {
			t.Log("only a process with CAP_SYS_NICE may see another one's slack")
		} else if got := of("timerslack_ns"); got != fmt.Sprint(want) {
			t.Errorf("started with %d ns, it has %s, want %d", given, got, want)
		}
		if name, args := of("comm"), of("cmdline"); name != "chronik-server" || !strings.HasPrefix(args, node.Path+"\x00--data-dir") {
			t.Errorf("it is called %s, with %q", name, args)
		}
		if err := errors.Join(node.Process.Signal(os.Interrupt), node.Wait()); err != nil {
			t.Errorf("stopped with %v", err)
		}
	}
}

// startWithSlack starts a node from a thread whose timers may be so late, since it takes that
// from there; package nodes has threads of its own.
func startWithSlack(t *testing.T, node *exec.Cmd, given, usual uintptr) {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := errors.Join(unix.Prctl(unix.PR_SET_TIMERSLACK, given, 0, 0, 0), node.Start(), unix.Prctl(unix.PR_SET_TIMERSLACK, usual, 0, 0, 0))
	require.NoError(t, err)
	t.Cleanup(func() { _ = node.Process.Kill() }) // unless it has stopped
}
