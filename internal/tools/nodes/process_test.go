package nodes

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
)

// A parent that gets SIGKILL cannot stop its nodes, so the kernel must.
func TestNodesDieWithTheirParent(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux kills them")
	}
	f := startFamily(t)
	require.NoError(t, f.parent.Kill())
	f.awaitNodeExit(t)
}

// A terminal interrupts the whole process group. Only the parent must get the signal, and stop the node in order.
func TestCtrlCIsForTheParent(t *testing.T) {
	f := startFamily(t)
	require.NoError(t, syscall.Kill(-f.parent.PID(), syscall.SIGINT))
	f.expect(t, "stops in order")
	f.awaitNodeExit(t)
	<-f.parent.Ended()
	if state := f.parent.State(); !state.Success() {
		t.Errorf("the parent ended with %s", state)
	}
}

func TestTheVariablesThatSelectTestsAreNotInherited(t *testing.T) {
	for _, name := range []string{"CHRONIK_SLOW", "CHRONIK_LONG", "CHRONIK_NODE_ID"} {
		t.Setenv(name, "7")
	}
	p := start(t, script(t, `echo "$CHRONIK_SLOW,$CHRONIK_LONG,$CHRONIK_NODE_ID"`, false))
	<-p.Ended()
	if got := p.Last(1); got != ",,7" {
		t.Errorf("the process has %q", got)
	}
}

// script returns a program that runs a shell script. If logged, its output goes to a file.
func script(t *testing.T, text string, logged bool) Program {
	p := Program{Name: "node 7", Args: []string{"sh", "-c", text}}
	if logged {
		p.Log = filepath.Join(t.TempDir(), "log")
	}
	return p
}

func start(t *testing.T, p Program) *Process {
	t.Helper()
	r, err := p.Start()
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Kill() })
	return r
}

// wantError fails the test unless err contains all texts, in that order.
func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	rest := fmt.Sprint(err)
	var found bool
	for _, text := range texts {
		if _, rest, found = strings.Cut(rest, text); err == nil || !found {
			t.Fatalf("%q is missing or out of order in\n%v", text, err)
		}
	}
}

func TestErrorsSayWhatTheProcessPrintedLast(t *testing.T) {
	for _, logged := range []bool{true, false} {
		p := start(t, script(t, "seq 1 1000; echo no disk >&2; exit 3", logged))
		_, err := p.Dial(t.Context(), "127.0.0.1:1", time.Hour)
		wantError(t, err, "node 7 has ended at its start, with exit status 3", "\n942\n", "\n1000\nno disk")
		wantError(t, p.UnexpectedExit(), "node 7 has ended by itself, with exit status 3", "\nno disk")
		wantError(t, p.Pause(), "node 7 has ended by itself")
		wantError(t, p.Interrupt(), "node 7 has ended by itself")
		wantError(t, p.Kill(), "node 7 has ended by itself", "\nno disk")
		wantError(t, p.UnexpectedExit(), "node 7 has ended by itself")
		if strings.Contains(p.UnexpectedExit().Error(), "\n941\n") {
			t.Error("more than the last lines")
		}
	}
}

// await waits until a process has printed something.
func await(p *Process, text string) {
	for !strings.Contains(p.Last(lastLines), text) {
		runtime.Gosched()
	}
}

const stopsWith = "trap 'exit %d' INT; echo ready; while :; do sleep 0.01; done"

func TestProcessesAreAskedToStop(t *testing.T) {
	for _, logged := range []bool{true, false} {
		p := start(t, script(t, fmt.Sprintf(stopsWith, 0), logged))
		await(p, "ready")
		if err := p.Stop(time.Minute); err != nil {
			t.Error(err)
		}
		if p.Running() || p.UnexpectedExit() != nil || p.Kill() != nil {
			t.Error("it still runs, or its exit is reported as unexpected")
		}
		p = start(t, script(t, fmt.Sprintf(stopsWith, 5), logged))
		await(p, "ready")
		wantError(t, p.Stop(time.Minute), "node 7 has ended with exit status 5, in order it is exit status 0", "\nready")
	}
	p := start(t, script(t, "trap '' INT; echo ready; while :; do sleep 0.01; done", true))
	await(p, "ready")
	wantError(t, p.Stop(time.Millisecond), "node 7 runs on 1ms after it was asked to stop")
	if p.Running() {
		t.Error("it was not killed")
	}
}

// A restarted program appends to the same log.
func TestAProgramIsStartedAgain(t *testing.T) {
	program := script(t, "echo ready; read -r wait; sleep 1000", true)
	for range 2 {
		p := start(t, program)
		await(p, "ready")
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	}
	if text, err := os.ReadFile(program.Log); err != nil || string(text) != "ready\nready\n" {
		t.Errorf("log %q, %v", text, err)
	}
}

func TestPausedProcessesDoNotRun(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("/proc is Linux's")
	}
	p := start(t, Program{Name: "node 7", Args: []string{"sleep", "1000"}})
	awaitState := func(want bool) {
		for {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID()))
			require.NoError(t, err)
			if strings.Contains(string(text), ") T ") == want {
				return
			}
		}
	}
	for _, c := range []struct {
		do     func() error
		paused bool
	}{{p.Pause, true}, {p.Resume, false}, {p.Pause, true}} {
		require.NoError(t, c.do())
		awaitState(c.paused)
	}
	if err := p.Kill(); err != nil {
		t.Error(err)
	}
}

func TestStartErrorsAreReturned(t *testing.T) {
	_, err := Program{Name: "node 7", Args: []string{"/no/such/program"}}.Start()
	wantError(t, err, "start node 7: ", "/no/such/program")
	_, err = Program{Name: "node 7", Args: []string{"true"}, Log: "/no/such/directory/log"}.Start()
	wantError(t, err, "/no/such/directory/log")
}
