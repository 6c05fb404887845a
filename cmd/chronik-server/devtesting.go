package main

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/testkit/embedded"
)

const (
	// requestsQueuedMax is how far the input is read ahead, to see its end while a request waits.
	requestsQueuedMax = 1024
	// lastAnswerWait is how long each remaining request may take after the input has closed.
	lastAnswerWait = 500 * time.Millisecond
	// warningsWait is how long the requests ahead of one for the warnings may go on waiting. A runner asks for the warnings when
	// a test has timed out. It is longer than a failover, which a concurrent test may wait for, and shorter than Jest's hooks may take.
	warningsWait = 3 * time.Second
)

// runForTest runs "dev --test" until the input or the output closes, or a signal or the command's context stops it.
func (d *devFlags) runForTest(cmd *cobra.Command) error {
	s := &session{
		output: filter{cmd.OutOrStdout(), printable.JSON}, requests: make(chan queued, requestsQueuedMax),
		closed: make(chan struct{}), answered: make(chan struct{}, 1),
	}
	o := embedded.Options{Nodes: d.plan.Nodes, OnDisk: d.onDisk, Settings: map[string]any{}, Failed: func(error) {}}
	for _, override := range d.overrides {
		name, value, ok := strings.Cut(override, "=")
		if !ok {
			return &usageError{errors.New("--override takes name=value")}
		}
		if name = strings.TrimSpace(name); name == "log.level" || name == "log.format" {
			return &usageError{fmt.Errorf("with --test, %s has no effect; use --log-level and --log-format", name)}
		}
		o.Settings[name] = value
	}
	o.Logger = slog.New(slog.NewTextHandler(&s.warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if cmd.Flags().Changed("log-level") {
		l := config.Logging{Format: config.LogFormat(d.logFormat), NoColor: true}
		if l.Level.UnmarshalText([]byte(d.logLevel)) != nil || l.Format != config.LogText && l.Format != config.LogJSON {
			return &usageError{errors.New("--log-level is debug, info, warn or error, and --log-format is text or json")}
		}
		stderr := newLogQueue(cmd.ErrOrStderr(), l)
		defer stderr.Flush()
		o.Logger = slog.New(slog.NewMultiHandler(o.Logger.Handler(), newLogger(stderr, l).Handler()))
	}
	ctx, release := stopOnSignal(cmd.Context(), o.Logger)
	defer release()
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGQUIT)
	defer cancel()
	go func() {
		if stdout, ok := cmd.OutOrStdout().(filter); ok {
			if file, ok := stdout.to.(*os.File); ok && host.AwaitClosedPipe(file) {
				cancel()
			}
		}
	}()
	var err error
	if s.cluster, err = embedded.New(o); err != nil {
		return err
	}
	return errors.Join(s.run(ctx, cmd.InOrStdin()), s.cluster.Stop())
}

// session is the dialogue between a test and its cluster.
type session struct {
	cluster  *embedded.Cluster
	warnings embedded.Tail
	output   io.Writer
	requests chan queued
	closed   chan struct{} // closed when the input has ended
	answered chan struct{} // capacity 1: a request has been answered
}

// queued is a line of input, and the context that ends its wait.
type queued struct {
	line []byte
	wait context.Context
}

// read queues the input's lines.
func (s *session) read(input io.Reader) {
	wait, end := context.WithCancel(context.Background())
	readLines(input, func(line []byte) {
		s.requests <- queued{line, wait}
		if r, err := parseRequest(line); err == nil && r.Op == "warnings" {
			time.AfterFunc(warningsWait, end)
			wait, end = context.WithCancel(context.Background())
		}
	})
	close(s.closed)
	close(s.requests)
}

// run returns when the cluster is to stop. Its goroutines may be blocked on a pipe then, and end with the process.
//
// Input that has requests and ends before the cluster is ready is a script, and is answered in full. Otherwise the end of
// the input means that the test is over or dead, and nothing that waits is finished.
func (s *session) run(ctx context.Context, input io.Reader) error {
	go s.read(input)
	started, served := make(chan error, 1), make(chan struct{})
	go func() { started <- s.cluster.Start() }()
	var overdue <-chan time.Time
	for closed, ending := s.closed, false; ; {
		select {
		case err := <-started:
			if err != nil {
				return err
			}
			started = nil
			script := closed == nil
			go func() {
				defer close(served)
				s.serve(script)
			}()
		case <-closed:
			if started != nil && len(s.requests) == 0 {
				return nil
			}
			closed, ending = nil, started == nil
		case <-s.answered:
		case <-overdue:
			return nil
		case <-served:
			return nil
		case <-ctx.Done():
			return nil
		}
		if ending {
			overdue = time.After(lastAnswerWait)
		}
	}
}

// serve prints the addresses, and answers requests until there are no more or nobody reads the answers.
func (s *session) serve(script bool) {
	brokers := s.cluster.Addrs()
	if s.write(response{"bootstrap": strings.Join(brokers, ","), "brokers": brokers, "registry": s.cluster.RegistryURL()}) != nil {
		return
	}
	for r := range s.requests {
		if script {
			r.wait = context.Background()
		}
		answer, err := carryOut(r.wait, r.line, s.cluster, &s.warnings)
		if err != nil && r.wait.Err() != nil {
			err = fmt.Errorf("%w (a request for the warnings has ended the wait)", err)
		}
		if err != nil {
			answer = response{"error": err.Error()}
		}
		if s.write(answer) != nil {
			return
		}
		select {
		case s.answered <- struct{}{}:
		default:
		}
	}
}

func (s *session) write(r response) error {
	line, err := json.Marshal(r, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	if err == nil {
		_, err = fmt.Fprintf(s.output, "%s\n", line)
	}
	return err
}
