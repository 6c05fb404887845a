package clientproc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// Process is a client program that reads commands from its input, one a line. The transactional
// clients in test/clients/transactors all take these:
//
//	open ID TIMEOUT                  replaces the producer by one with this transactional id and timeout (milliseconds)
//	begin
//	send TOPIC PARTITION FIRST LAST  sends numbers, and waits until they are acknowledged
//	commit
//	abort
//	copy GROUP FROM TO NTH           copies a topic in transactions with its offsets, as a member of a group, until the line
//	                                 "stop" comes; aborts and repeats every third transaction; prints "ok" and hangs in the NTH
//	read TOPIC PARTITIONS            reads what is committed, until each partition has had a 0
//
// The answer to each is a line: "ok" with what was read; "fenced" and why, where another producer
// has the id; "failed" and why.
type Process struct {
	Client   string
	process  *exec.Cmd
	in       io.WriteCloser
	Answers  chan string // closed when the process has ended
	LogPath  string
	canceled <-chan struct{} // closed when the run is canceled
}

// AnswerTimeout bounds the wait for a client's answer. It is longer than the clients' own timeouts.
const AnswerTimeout = 90 * time.Second

// Start runs a client, which logs to a file.
func Start(ctx context.Context, client string, run command.Line, log string) (*Process, error) {
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	t := &Process{Client: client, process: exec.Command(run.Args[0], run.Args[1:]...), Answers: make(chan string, 1), LogPath: log,
		canceled: ctx.Done()}
	t.process.Stderr = file
	t.process.Env = append(os.Environ(), run.Env...)
	// The client exits when its input closes, so it does not outlive this process.
	t.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if t.in, err = t.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := t.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := t.process.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", client, err)
	}
	go func() {
		defer close(t.Answers)
		lines := bufio.NewScanner(out)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			t.Answers <- lines.Text()
		}
		_ = t.process.Wait() // it is killed, or its input ends
	}()
	return t, nil
}

// The errors for the answers "fenced" and "failed".
var (
	ErrFenced = errors.New("fenced")
	ErrFailed = errors.New("failed")
)

// Ask sends a command, and returns the text that follows "ok" in the answer.
func (t *Process) Ask(format string, args ...any) (string, error) {
	return t.AskWithin(AnswerTimeout, format, args...)
}

// AskWithin is Ask for a command that may take longer than AnswerTimeout.
func (t *Process) AskWithin(limit time.Duration, format string, args ...any) (string, error) {
	if err := t.Send(format, args...); err != nil {
		return "", err
	}
	return t.awaitAnswer(fmt.Sprintf(format, args...), limit)
}

// Send writes a command, and does not wait for the answer.
func (t *Process) Send(format string, args ...any) error {
	_, err := fmt.Fprintf(t.in, format+"\n", args...)
	return err
}

// AwaitAnswer waits for the next answer, and returns the text that follows "ok". to names the command in errors.
func (t *Process) AwaitAnswer(to string) (string, error) { return t.awaitAnswer(to, AnswerTimeout) }

func (t *Process) awaitAnswer(to string, limit time.Duration) (string, error) {
	timeout := time.NewTimer(limit)
	defer timeout.Stop()
	select {
	case text, runs := <-t.Answers:
		word, details, _ := strings.Cut(text, " ")
		switch {
		case !runs:
			return "", fmt.Errorf("%s has ended at %q; it has logged last:\n%s", t.Client, to, t.LogTail())
		case word == "ok":
			return strings.TrimSpace(details), nil
		case word == "fenced":
			return "", fmt.Errorf("%s: %s: %w: %s", t.Client, to, ErrFenced, details)
		default:
			return "", fmt.Errorf("%s: %s: %w: %s", t.Client, to, ErrFailed, strings.TrimPrefix(text, "failed "))
		}
	case <-t.canceled:
		return "", context.Canceled
	case <-timeout.C:
		return "", fmt.Errorf("%s: no answer to %q within %s; it has logged last:\n%s", t.Client, to, limit, t.LogTail())
	}
}

// LogTail returns the last lines of the client's log.
func (t *Process) LogTail() string {
	text, err := os.ReadFile(t.LogPath)
	if err != nil {
		return err.Error()
	}
	return command.Tail(string(text))
}

// Kill sends SIGKILL, and waits for the exit.
func (t *Process) Kill() {
	_ = t.process.Process.Kill() // it may have ended by itself
	for range t.Answers {
	}
}
