// Package command runs other programs and captures their output. It has no state, and no goroutines except those of os/exec.
package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// defaultTimeout bounds one command. The slowest takes some seconds on two busy cores, and a broker that does not answer
// must not block a suite for long.
const defaultTimeout = 90 * time.Second

// InstallMax bounds one installation, including slow downloads.
const InstallMax = 10 * time.Minute

// Output is a command's output and exit code.
type Output struct {
	Stdout string
	Stderr string
	Code   int
}

// All returns standard output followed by standard error.
func (o Output) All() string { return o.Stdout + o.Stderr }

// Line describes a command to run.
type Line struct {
	Name  string   // shown in reports; defaults to Args[0]
	Args  []string // program and arguments
	Stdin string
	Dir   string
	Env   []string      // added to our environment
	Limit time.Duration // timeout; 0 means defaultTimeout
}

// Run runs a command until it exits. A non-zero exit code is reported in Output, and is not an error.
func Run(ctx context.Context, line Line) (Output, error) {
	limit := line.Limit
	if limit == 0 {
		limit = defaultTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	p := exec.CommandContext(ctx, line.Args[0], line.Args[1:]...)
	p.Cancel = func() error { return p.Process.Signal(syscall.SIGKILL) }
	p.WaitDelay = time.Second
	p.Dir, p.Env = line.Dir, append(os.Environ(), line.Env...)
	p.Stdin = strings.NewReader(line.Stdin)
	var stdout, stderr bytes.Buffer
	p.Stdout, p.Stderr = &stdout, &stderr
	err := p.Run()
	out := Output{Stdout: stdout.String(), Stderr: stderr.String(), Code: p.ProcessState.ExitCode()}
	if ctx.Err() != nil {
		return out, fmt.Errorf("%s: no end after %s", line.Title(), limit)
	}
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return out, fmt.Errorf("%s: %w", line.Title(), err)
	}
	return out, nil
}

// Title returns the command's name for reports.
func (line Line) Title() string {
	if line.Name != "" {
		return line.Name
	}
	return line.Args[0]
}

// Succeed runs a command, and returns an error with its output unless it exits with code 0.
func Succeed(ctx context.Context, line Line) error {
	out, err := Run(ctx, line)
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s: exit code %d", line.Title(), out.Code)
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out.All())
	}
	return nil
}

// TailLines is how many lines of a long text a report quotes.
const TailLines = 60

// Tail returns the last TailLines lines of a text.
func Tail(text string) string { return Last(text, TailLines) }

// Last returns up to count of the last lines of a text.
func Last(text string, count int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "\n")
}
