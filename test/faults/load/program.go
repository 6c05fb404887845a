//go:build linux

package load

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/test/faults/history"
)

// ErrAborted means that a client library crashed on one of its own assertions (SIGABRT), or was ended because a call
// ignored its timeout (SIGALRM). Its operations in flight are missing from the history, so the run has no result.
var ErrAborted = errors.New("an assertion or a deadlock of the client's own library has ended its process")

// program is a process with clients in another language. It prints its operations as lines of a history. A line on its input
// stops its producers, and the end of its input stops the other clients.
type program struct {
	name     string
	process  *exec.Cmd
	in       io.WriteCloser
	finished chan struct{} // closed when the producers have finished
	done     chan error
}

// start starts a program, with its standard error in its own log file.
func start(o Options, name string, args ...string) (*program, error) {
	log, err := os.Create(filepath.Join(o.Logs, name+".log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p := &program{name: name, process: exec.Command(args[0], args[1:]...), finished: make(chan struct{}), done: make(chan error, 1)}
	p.process.Stderr = log
	// The process exits when its input ends, and so with this process. Pdeathsig would kill it when the starting thread
	// ends, and package nodes ends threads.
	p.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if p.in, err = p.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.process.Start(); err != nil {
		return nil, fmt.Errorf("start the clients of %s: %w", name, err)
	}
	go func() {
		err := record(o.History, out, sync.OnceFunc(func() { close(p.finished) }))
		if err != nil {
			err = fmt.Errorf("the clients of %s: %w", name, err)
			_ = p.process.Process.Kill() // otherwise it would block on its output
		}
		ended := p.process.Wait()
		if aborted(ended) {
			ended = fmt.Errorf("the clients of %s: %w: see %s", name, ErrAborted, log.Name())
		}
		p.done <- errors.Join(err, ended)
	}()
	return p, nil
}

func aborted(ended error) bool {
	exit, ok := errors.AsType[*exec.ExitError](ended)
	if !ok {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && (status.Signal() == syscall.SIGABRT || status.Signal() == syscall.SIGALRM)
}

// record copies a program's operations into the history, and calls finished when its producers have finished.
func record(h *history.Recorder, from io.Reader, finished func()) error {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		ops, err := history.Decode(bytes.NewReader(lines.Bytes()))
		if err != nil {
			return fmt.Errorf("%w: %.200q", err, lines.Text())
		}
		for _, op := range ops {
			h.Add(op)
			if op.Kind == history.Finished {
				finished()
			}
		}
	}
	return lines.Err()
}

// finish stops the program's producers and waits for them. On timeout it records a pending transaction.
func (p *program) finish(h *history.Recorder) error {
	_, err := io.WriteString(p.in, "\n")
	if err != nil && !errors.Is(err, os.ErrClosed) && !errors.Is(err, syscall.EPIPE) { // those errors mean that it has exited
		return fmt.Errorf("the clients of %s: %w", p.name, err)
	}
	select {
	case <-p.finished:
		return nil
	case err := <-p.done:
		p.done <- err
		return errors.Join(fmt.Errorf("the clients of %s have ended before they were asked to", p.name), err)
	case <-time.After(programFinishMax):
		now := history.Now()
		h.Add(history.Op{Began: now, Ended: now, Client: p.name, Kind: history.Transaction, Outcome: history.Pending})
		return nil
	}
}

// stop ends the process.
func (p *program) stop() error {
	if err := p.in.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
		return err
	}
	select {
	case err := <-p.done:
		return err
	case <-time.After(programFinishMax):
		return errors.Join(fmt.Errorf("the clients of %s do not end", p.name), p.process.Process.Kill(), <-p.done)
	}
}
