package profile

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// calls are the system calls of each node in some seconds, by name.
type calls struct {
	how    string // the tool that counted them
	byNode []counters
	during []counters // the nodes' counters over the same time
}

// take counts system calls for the given time. It uses strace if that is installed and permitted, and otherwise /proc.
func (s *calls) take(ctx context.Context, nodes []*cluster.Node, length time.Duration) error {
	if s.traced(ctx, nodes, length) == nil {
		s.how = "strace -c -f, under which a node is slower"
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	s.how = "/proc/PID/io, since strace cannot trace the nodes: calls like read and like write alone"
	s.byNode = make([]counters, len(nodes))
	look := func(sign float64) error {
		for i, n := range nodes {
			now := counters{}
			if err := countLines(fmt.Sprintf("/proc/%d/io", n.PID()), now, "syscr", "syscw"); err != nil {
				return err
			}
			s.byNode[i] = sum([]counters{s.byNode[i], {"read": sign * now["syscr"], "write": sign * now["syscw"]}})
		}
		return nil
	}
	var err error
	s.during, err = countDuring(ctx, nodes, func() error {
		return errors.Join(look(-1), retry.Sleep(ctx, length), look(1))
	})
	return err
}

func (s *calls) traced(ctx context.Context, nodes []*cluster.Node, length time.Duration) error {
	traces := make([]*trace, len(nodes))
	defer func() {
		for _, t := range traces {
			if t != nil {
				t.kill()
			}
		}
	}()
	for i, n := range nodes {
		var err error
		if traces[i], err = startTrace(ctx, n.PID()); err != nil {
			return err
		}
	}
	var err error
	if s.during, err = countDuring(ctx, nodes, func() error { return retry.Sleep(ctx, length) }); err != nil {
		return err
	}
	s.byNode = make([]counters, len(nodes))
	var g errgroup.Group
	for i, t := range traces {
		g.Go(func() (err error) {
			s.byNode[i], err = t.end()
			return err
		})
	}
	return g.Wait()
}

// trace is a running strace.
type trace struct {
	process *exec.Cmd
	stderr  io.ReadCloser
	table   *os.File
}

// startTrace returns when the process is being traced.
func startTrace(ctx context.Context, pid int) (*trace, error) {
	file, err := os.CreateTemp("", "strace-")
	if err != nil {
		return nil, err
	}
	t := &trace{process: exec.CommandContext(ctx, "strace", "-c", "-f", "-U", "name,calls", "-o", file.Name(), "-p", strconv.Itoa(pid)),
		table: file}
	if t.stderr, err = t.process.StderrPipe(); err == nil {
		err = t.process.Start()
	}
	if err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	line, err := bufio.NewReader(t.stderr).ReadString('\n')
	if err != nil || !strings.Contains(line, "attached") {
		t.kill()
		return nil, fmt.Errorf("strace: %q, %w", line, err)
	}
	return t, nil
}

// end detaches strace, and returns its counts.
func (t *trace) end() (counters, error) {
	if err := t.process.Process.Signal(syscall.SIGINT); err != nil {
		return nil, err
	}
	_, err := io.Copy(io.Discard, t.stderr)
	_ = t.process.Wait() // it ends by the signal
	text, failed := io.ReadAll(t.table)
	return parseTrace(string(text)), errors.Join(err, failed)
}

// kill ends strace if it still runs, and removes its output file.
func (t *trace) kill() {
	_ = t.process.Process.Kill() // it may have exited
	_ = t.process.Wait()
	_ = t.table.Close()
	_ = os.Remove(t.table.Name())
}

// parseTrace reads strace's table: a name and a number a line.
func parseTrace(table string) counters {
	c := counters{}
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) != 2 || fields[0] == "total" {
			continue
		}
		if n, err := strconv.ParseFloat(fields[1], 64); err == nil {
			c[fields[0]] = n
		}
	}
	return c
}
