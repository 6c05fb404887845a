package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/gateway/console"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/node/admin"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/logging"
	"github.com/chronik/chronik/internal/platform/tuning"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/tools/localcluster"
)

// node is what this command needs of the broker. Run shuts down when ctx ends, and returns nil if the shutdown was clean.
type node interface {
	Run(ctx context.Context) error
	// Ready is closed once clients are served.
	Ready() <-chan struct{}
	// Waiting receives when the start is held up by other nodes.
	Waiting() <-chan struct{}
}

// newNode builds a broker from a configuration, without starting it.
type newNode func(*config.Config, *slog.Logger) (node, error)

// process holds the parts of the program that tests replace.
type process struct {
	// tune adjusts operating system settings of the process before the configuration is read. It may be nil.
	tune  func() error
	build newNode
}

// Garbage may accumulate for gcInterval, up to gcGarbageMax bytes, between collections. A busy node would otherwise
// collect many times a second.
const (
	gcInterval   = time.Second
	gcGarbageMax = 64 << 20
)

// serve runs a broker until a signal or the command's context stops it.
func serve(cmd *cobra.Command, flags *config.Flags, p process) error {
	ctx := cmd.Context()
	var tuneErr error
	if p.tune != nil {
		tuneErr = p.tune()
	}
	surroundings := config.RealSurroundings()
	cfg, err := config.Load(flags, surroundings)
	if err == nil {
		err = refuseUnadopted(cfg, cmd.Flags())
	}
	if err != nil && surroundings.NotifySocket() != "" {
		return serviceSettingsError{err}
	} else if err != nil {
		return err
	}
	stderr := newLogQueue(cmd.ErrOrStderr(), cfg.Log)
	defer stderr.Flush()
	log := newLogger(stderr, cfg.Log)
	if cfg.Memory.GoLimitBytes > 0 {
		debug.SetMemoryLimit(cfg.Memory.GoLimitBytes)
	}
	tuning.UseTwoProcessorsAtLeast()
	defer tuning.PaceHeap(gcInterval, gcGarbageMax)()
	if tuneErr != nil {
		log.Debug("could not set the timer slack; the node will use more CPU than necessary", "error", tuneErr)
	}
	if cfg.HasSecrets() {
		if err := tuning.ForbidCoreDumps(); err != nil {
			log.Warn("a crash can leave keys and passwords in a core dump", "error", err)
		}
	}
	logConfigNotes(log, cfg)
	n, err := p.build(cfg, log)
	if err != nil {
		return err
	}
	n = &joinable{node: n, ready: make(chan struct{}), rebuild: func(joined *config.Config) (node, error) {
		logConfigNotes(log, joined)
		return p.build(joined, log)
	}}
	defer ignoreSIGHUP(log)()
	ctx, release := stopOnSignals(ctx, log, stderr, os.Interrupt, syscall.SIGTERM)
	defer release()
	noteAddress(cfg, log)
	defer announce(ctx, n, cfg, stderr)()
	return explainDenied(n.Run(ctx), cfg)
}

// explainDenied adds the remedy to an error that the user or the sandbox of a container or a service has caused.
func explainDenied(err error, cfg *config.Config) error {
	failure, ofFile := errors.AsType[*fs.PathError](err)
	switch {
	case !ofFile:
	case cfg.InImage && errors.Is(failure, fs.ErrPermission):
		return fmt.Errorf("%w; the container runs as %d:%d: give the volume to that user, or run it as the volume's owner (--user). "+
			"A volume with Kafka's data also needs the command `/etc/kafka/docker/run adopt`, once", err, os.Getuid(), os.Getgid())
	case cfg.NotifySocket != "" && errors.Is(failure, syscall.EROFS):
		return fmt.Errorf("%w; unless the disk has failed, add the directory to ReadWritePaths= with `systemctl edit chronik`", err)
	}
	return err
}

// ignoreSIGHUP keeps the broker running when its terminal closes or somebody asks for a reload, and logs that. The
// broker notices changed certificates by itself. release ends the goroutine that logs.
func ignoreSIGHUP(log *slog.Logger) (release func()) {
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return func() {}
	}
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for range hangUps {
			log.Info("ignoring SIGHUP: certificates are reloaded automatically, and changed settings need a restart", "pid",
				os.Getpid())
		}
	}()
	return func() {
		signal.Stop(hangUps)
		close(hangUps)
		<-ended
	}
}

// logConfigNotes logs the settings that have no effect, and the configuration's warnings.
func logConfigNotes(log *slog.Logger, cfg *config.Config) {
	for _, i := range cfg.Ignored {
		log.Info("settings that do nothing", "reason", i.Reason, "settings", i.Names)
	}
	if localcluster.Holds(cfg.DataDir) {
		log.Info("the data directory also holds a chronik-server dev cluster, which this node is not part of", "directory", cfg.DataDir)
	}
	for _, w := range cfg.Warnings {
		log.Warn("look at the configuration", "detail", w)
	}
}

// duplicateSignalWindow is how long after the first signal another one counts as the same. timeout(1) and other wrappers
// signal both their child and its process group, faster than anyone presses Ctrl+C twice.
const duplicateSignalWindow = 250 * time.Millisecond

// stopOnSignal is stopOnSignals for a foreground command, which also stops on SIGHUP when its terminal closes.
func stopOnSignal(ctx context.Context, log *slog.Logger) (stopping context.Context, release func()) {
	stops := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		stops = append(stops, syscall.SIGHUP)
	}
	return stopOnSignals(ctx, log, logging.NewQueue(os.Stderr, nil), stops...)
}

// stopOnSignals cancels the returned context at the first signal, and exits at the second: whoever presses Ctrl+C twice
// does not want to wait for a clean shutdown, and the next start recovers. release ends the waiting goroutine.
func stopOnSignals(
	ctx context.Context, log *slog.Logger, stderr *logging.Queue, stops ...os.Signal,
) (stopping context.Context, release func()) {
	// The broker must survive when the pipe that reads its log is closed.
	signal.Ignore(syscall.SIGPIPE)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, stops...)
	stopping, cancel := context.WithCancel(ctx)
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for first := (time.Time{}); ; {
			select {
			case s := <-signals:
				switch {
				case first.IsZero():
					first = time.Now()
				case time.Since(first) < duplicateSignalWindow:
					continue
				default:
					_, _ = fmt.Fprintf(stderr, "chronik-server: stopped at once by a second signal (%s)\n", s) // never fails
					stderr.Flush()
					os.Exit(exitFailed)
				}
				log.Info("stopping", "signal", s.String())
				cancel()
			case <-done:
				return
			}
		}
	}()
	return stopping, func() {
		// After a stop the signals stay caught until the process exits. Otherwise a duplicate that arrives after a quick
		// shutdown would kill the process, which then has no exit code 0.
		if stopping.Err() == nil {
			signal.Stop(signals)
		}
		close(done)
		<-ended
		cancel()
	}
}

// brokerOn returns the function that builds a real broker, with its files on disk.
func brokerOn(disk vfs.FS) func(*config.Config, *slog.Logger) (node, error) {
	return func(c *config.Config, logger *slog.Logger) (node, error) {
		newConsole := func(o consoleconfig.Options) (admin.Console, error) { return console.New(o) }
		b, err := broker.New(broker.Options{Config: c, Logger: logger, FS: disk, Console: newConsole})
		if err != nil {
			return nil, err
		}
		return b, nil
	}
}
