package nodes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

// lastLines is how many lines of a process's output an error quotes.
const lastLines = 60

// pollInterval is the time between two checks of a process's port or log file.
const pollInterval = 5 * time.Millisecond

// Process is one run of a program.
type Process struct {
	program       Program
	command       *exec.Cmd
	output        output
	stopRequested atomic.Bool   // the process was signalled to exit
	ended         chan struct{} // closed when the process has exited and all its output was handled

	outputErr error // set before ended is closed
}

// PID returns the process id.
func (p *Process) PID() int { return p.command.Process.Pid }

// Ended is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Running reports whether the process has not ended. A paused process runs.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// State returns the exit state, or nil while the process runs.
func (p *Process) State() *os.ProcessState {
	if p.Running() {
		return nil
	}
	return p.command.ProcessState
}

// Last returns the last lines that the process has printed so far.
func (p *Process) Last(lines int) string { return p.output.last(lines) }

// UnexpectedExit returns an error with the exit status and last output if the process exited without being asked to, and nil
// otherwise.
func (p *Process) UnexpectedExit() error {
	if p.Running() || p.stopRequested.Load() {
		return nil
	}
	return p.unexpectedExit()
}

// unexpectedExit builds the error for an exit that nobody requested. The process must have exited.
func (p *Process) unexpectedExit() error {
	return p.failed("has ended by itself, with " + p.command.ProcessState.String())
}

// failed builds an error that describes the problem and quotes the process's last output.
func (p *Process) failed(what string) error {
	return fmt.Errorf("%s %s; it has printed last:\n%s", p.program.Name, what, p.Last(lastLines))
}

// Interrupt asks the process to stop, as Ctrl+C does, and does not wait for it.
func (p *Process) Interrupt() error { return p.Signal(syscall.SIGINT) }

// Signal sends a signal. It returns an error if the process had exited unexpectedly.
func (p *Process) Signal(s syscall.Signal) error {
	ends, asked := s == syscall.SIGINT || s == syscall.SIGTERM || s == syscall.SIGKILL, p.stopRequested.Load()
	if ends {
		p.stopRequested.Store(true)
	}
	err := p.command.Process.Signal(s)
	if !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-p.ended
	switch {
	case !asked:
		p.stopRequested.Store(false)
		return p.unexpectedExit()
	case ends:
		return nil
	default:
		return err
	}
}

// Kill sends SIGKILL and waits for the exit. It returns an error if the process had exited unexpectedly.
func (p *Process) Kill() error {
	err := p.Signal(syscall.SIGKILL)
	<-p.ended
	return err
}

// Stop interrupts the process and waits for a clean exit. After limit, it kills the process.
func (p *Process) Stop(limit time.Duration) error {
	if err := p.Interrupt(); err != nil {
		return err
	}
	return p.AwaitEnd(limit)
}

// AwaitEnd waits for a process that was asked to stop, and checks that its exit code is that of a clean shutdown. After
// limit, it kills the process.
func (p *Process) AwaitEnd(limit time.Duration) error {
	if !p.EndsWithin(limit) {
		err := p.failed(fmt.Sprintf("runs on %s after it was asked to stop", limit))
		return errors.Join(err, p.Kill())
	}
	if p.command.ProcessState.ExitCode() != p.program.CleanExitCode {
		return p.failed(fmt.Sprintf("has ended with %s, in order it is exit status %d",
			p.command.ProcessState, p.program.CleanExitCode))
	}
	return p.outputErr
}

// EndsWithin waits at most limit for the process to exit, and reports whether it did.
func (p *Process) EndsWithin(limit time.Duration) bool {
	select {
	case <-p.ended:
		return true
	case <-time.After(limit):
		return false
	}
}

// Dial connects to the process as soon as it listens on an address. It tries again after each
// interval, until the process or ctx ends.
func (p *Process) Dial(ctx context.Context, addr string, interval time.Duration) (net.Conn, error) {
	again := time.NewTicker(interval)
	defer again.Stop()
	dialer := net.Dialer{Timeout: time.Second}
	for {
		conn, err := dialer.DialContext(ctx, "tcp", addr)
		if err == nil {
			return conn, nil
		}
		select {
		case <-again.C:
		case <-p.ended:
			return nil, p.failed("has ended at its start, with " + p.command.ProcessState.String())
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", p.failed("does not listen on "+addr), ctx.Err())
		}
	}
}

// AwaitListening returns when the process accepts connections.
func (p *Process) AwaitListening(ctx context.Context, addr string) error {
	conn, err := p.Dial(ctx, addr, pollInterval)
	if err != nil {
		return err
	}
	return conn.Close()
}

// Log returns what this run has written to Program.Log, without the output of earlier runs.
func (p *Process) Log() (string, error) {
	text, err := os.ReadFile(p.program.Log)
	return string(text[min(p.output.from, int64(len(text))):]), err
}

// AwaitLog waits until this run has written text to Program.Log. It fails if the process or ctx ends first.
func (p *Process) AwaitLog(ctx context.Context, text string) error {
	for {
		exited := !p.Running() // checked before the read, which then includes the last line
		log, err := p.Log()
		if err != nil || strings.Contains(log, text) {
			return err
		}
		if exited {
			return p.failed(fmt.Sprintf("has ended with %s, and has not logged %q", p.command.ProcessState, text))
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return fmt.Errorf("%w: %w", p.failed(fmt.Sprintf("has not logged %q", text)), err)
		}
	}
}
