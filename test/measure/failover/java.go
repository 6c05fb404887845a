package failover

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// javaClient runs clients/java/Producing.java, which takes commands and reports results line by line.
type javaClient struct {
	title   string
	process *exec.Cmd
	stdin   io.WriteCloser
	stderr  *bytes.Buffer
	ended   chan struct{} // closed when the process has ended

	mu struct {
		sync.Mutex
		partition verify.Partition
		history   *verify.History
		stopped   chan struct{}
		created   map[string]chan struct{}
	}
}

func newJavaClient(title string, line command.Line) (*javaClient, error) {
	j := &javaClient{title: title, process: exec.Command(line.Args[0], line.Args[1:]...),
		stderr: &bytes.Buffer{}, ended: make(chan struct{})}
	j.mu.created = map[string]chan struct{}{}
	j.process.Stderr = j.stderr
	j.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl+C must reach only this process
	var err error
	if j.stdin, err = j.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := j.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := j.process.Start(); err != nil {
		return nil, err
	}
	go j.listen(out)
	return j, nil
}

func (j *javaClient) listen(out io.Reader) {
	defer close(j.ended)
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		j.handleLine(lines.Text(), time.Now())
	}
	j.process.Wait() //nolint:errcheck // await reports the exit
}

func (j *javaClient) handleLine(line string, at time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	what, rest, _ := strings.Cut(line, " ")
	var number, offset int64
	switch what {
	case "ack":
		if _, err := fmt.Sscan(rest, &number, &offset); err != nil {
			j.mu.history.Fail(fmt.Errorf("cannot read %q: %w", line, err))
			return
		}
		j.mu.history.Acknowledge(verify.Ack{Partition: j.mu.partition, Number: number, Offset: offset, At: at})
	case "stopped":
		close(j.mu.stopped)
	case "created":
		close(j.mu.created[rest])
	default: // "fail", or an unexpected line
		j.mu.history.Fail(errors.New(line))
	}
}

func (j *javaClient) send(format string, args ...any) error {
	_, err := fmt.Fprintf(j.stdin, format+"\n", args...)
	return err
}

func (j *javaClient) name() string { return j.title }

// nextRefresh implements client. The Java client's only limit is retry.backoff.ms, 100 ms.
func (j *javaClient) nextRefresh() time.Time { return time.Time{} }

func (j *javaClient) produce(_ context.Context, to verify.Partition, history *verify.History) error {
	j.mu.Lock()
	j.mu.partition = to
	j.mu.history = history
	j.mu.stopped = make(chan struct{})
	j.mu.Unlock()
	return j.send("produce %s %d %d", to.Topic, to.Index, sendEvery.Milliseconds())
}

func (j *javaClient) stop(ctx context.Context) error {
	j.mu.Lock()
	stopped := j.mu.stopped
	j.mu.Unlock()
	if err := j.send("stop"); err != nil {
		return err
	}
	return j.await(ctx, stopped)
}

func (j *javaClient) createTopic(ctx context.Context, topic string) error {
	created := make(chan struct{})
	j.mu.Lock()
	j.mu.created[topic] = created
	j.mu.Unlock()
	if err := j.send("create %s", topic); err != nil {
		return err
	}
	return j.await(ctx, created)
}

func (j *javaClient) await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-j.ended:
		return fmt.Errorf("%s: its process has ended\n%s", j.title, command.Tail(j.stderr.String()))
	case <-ctx.Done():
		return fmt.Errorf("%s does not answer: %w", j.title, ctx.Err())
	}
}

// close closes the process's input, which makes it exit. It kills a process that is stuck.
func (j *javaClient) close() {
	j.stdin.Close()
	select {
	case <-j.ended:
	case <-time.After(5 * time.Second):
		j.process.Process.Kill() //nolint:errcheck // it may have ended just now
		<-j.ended
	}
}
