package nodes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"
)

// lastLines of what a process has printed are repeated where it has failed.
const lastLines = 60

// Process is one run of a program.
type Process struct {
	program Program
	command *exec.Cmd
	output  output
	asked   atomic.Bool   // to end
	ended   chan struct{} // closed when it has ended, and all that it printed was passed on

	outputFailed error // set before ended is closed
}

// PID is the id of the process.
func (p *Process) PID() int { return p.command.Process.Pid }

// Ended is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Runs reports whether the process has not ended. A paused process runs.
func (p *Process) Runs() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// State says how the process has ended; nil while it runs.
func (p *Process) State() *os.ProcessState {
	if p.Runs() {
		return nil
	}
	return p.command.ProcessState
}

// Last returns the last lines that the process has printed so far.
func (p *Process) Last(lines int) string { return p.output.last(lines) }

// Gone is nil where the process runs, or was asked to end; otherwise it says how it has ended by
// itself, and what it has printed last.
func (p *Process) Gone() error {
	if p.Runs() || p.asked.Load() {
		return nil
	}
	return p.endedByItself()
}

// endedByItself is called once the process has ended.
func (p *Process) endedByItself() error {
	return p.failed("has ended by itself, with " + p.command.ProcessState.String())
}

// failed says what is wrong with the process, and what it has printed last.
func (p *Process) failed(what string) error {
	return fmt.Errorf("%s %s; it has printed last:\n%s", p.program.Name, what, p.Last(lastLines))
}

// Interrupt asks the process to stop, as Ctrl+C does, and does not wait for it.
func (p *Process) Interrupt() error { return p.Signal(syscall.SIGINT) }

// Signal sends a signal. That the process has ended by itself before is an error.
func (p *Process) Signal(s syscall.Signal) error {
	ends, asked := s == syscall.SIGINT || s == syscall.SIGTERM || s == syscall.SIGKILL, p.asked.Load()
	if ends {
		p.asked.Store(true)
	}
	err := p.command.Process.Signal(s)
	if !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-p.ended
	switch {
	case !asked:
		p.asked.Store(false)
		return p.endedByItself()
	case ends:
		return nil
	default:
		return err
	}
}

// Kill is kill -9, and returns when the process is gone. That it has ended by itself before is
// an error.
func (p *Process) Kill() error {
	err := p.Signal(syscall.SIGKILL)
	<-p.ended
	return err
}

// Stop interrupts the process and waits for its end in order, for a while; then it is killed.
func (p *Process) Stop(limit time.Duration) error {
	if err := p.Interrupt(); err != nil {
		return err
	}
	return p.AwaitEnd(limit)
}

// AwaitEnd waits for a process that was asked to stop, and demands the exit code of one that has
// stopped in order. One that takes longer than the limit is killed.
func (p *Process) AwaitEnd(limit time.Duration) error {
	late := time.NewTimer(limit)
	defer late.Stop()
	select {
	case <-p.ended:
		if p.command.ProcessState.ExitCode() != p.program.InOrder {
			return p.failed(fmt.Sprintf("has ended with %s, in order it is exit status %d", p.command.ProcessState, p.program.InOrder))
		}
		return p.outputFailed
	case <-late.C:
		err := p.failed(fmt.Sprintf("runs on %s after it was asked to stop", limit))
		return errors.Join(err, p.Kill())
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
	conn, err := p.Dial(ctx, addr, 5*time.Millisecond)
	if err != nil {
		return err
	}
	return conn.Close()
}
