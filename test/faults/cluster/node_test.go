//go:build linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
)

func startNode(t *testing.T) *Node {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	n := &Node{ID: 1, Log: log, server: launcher.ProgramNode(launcher.Spec{ID: 1, LogPath: log}, "sleep", "1000")}
	require.NoError(t, n.Start())
	t.Cleanup(func() {
		if e, err := n.Signal(syscall.SIGKILL); err == nil {
			e.Wait(time.Minute)
		}
	})
	return n
}

// Faults overlap, so a node restarts only when the last one has ended.
func TestANodeStaysDownUntilTheLastUp(t *testing.T) {
	n := startNode(t)
	first, err := n.Signal(syscall.SIGKILL)
	require.NoError(t, err)
	if stopped := first.Wait(time.Minute); !first.WasRunning() || stopped != (Stopped{InTime: true, Code: -1}) {
		t.Errorf("%v: %+v", first.WasRunning(), stopped)
	}
	second, err := n.Signal(syscall.SIGKILL)
	require.NoError(t, err)
	if second.WasRunning() || second.Wait(time.Minute) != (Stopped{}) {
		t.Error("a process that had been killed was there to be killed")
	}
	require.NoError(t, n.Up())
	require.NoError(t, n.Start())
	if n.Runs() {
		t.Error("it runs, although a fault still holds it down")
	}
	require.NoError(t, n.Up())
	if !n.Runs() || len(n.Ended()) > 0 {
		t.Error("it does not run, or is thought to have ended by itself")
	}
}

func TestANodeStaysPausedUntilTheLastResume(t *testing.T) {
	n := startNode(t)
	for range 2 {
		if stopped, err := n.Pause(); !stopped || err != nil {
			t.Errorf("%v, %v", stopped, err)
		}
	}
	n.await(t, "T", true)
	require.NoError(t, n.Resume())
	n.await(t, "T", true)
	require.NoError(t, n.Resume())
	n.await(t, "T", false)
}

// A node that is killed while paused restarts unpaused.
func TestAPausedNodeCanBeKilled(t *testing.T) {
	n := startNode(t)
	_, err := n.Pause()
	require.NoError(t, err)
	ending, err := n.Signal(syscall.SIGKILL)
	require.NoError(t, err)
	if !ending.Wait(time.Minute).InTime {
		t.Error("it did not end")
	}
	require.NoError(t, n.Up())
	require.NoError(t, n.Resume())
	n.await(t, "T", false)
}

// await waits until the process is (or is not) in a state of /proc/PID/stat. Signals take effect asynchronously.
func (n *Node) await(t *testing.T, state string, want bool) {
	t.Helper()
	for {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.server.PID()))
		require.NoError(t, err)
		_, rest, _ := strings.Cut(string(text), ") ")
		if is := strings.Fields(rest)[0] == state; is == want {
			return
		}
		runtime.Gosched()
	}
}
