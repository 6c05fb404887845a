package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/config"
	"github.com/chronik/chronik/internal/localcluster"
	"github.com/chronik/chronik/internal/tuning"
)

// node is the broker as this command sees it. Run returns nil after a clean
// stop, which begins when ctx ends.
type node interface {
	Run(ctx context.Context) error
	// Ready is closed once clients are served.
	Ready() <-chan struct{}
}

// newNode builds the broker of a configuration, and starts nothing.
type newNode func(*config.Config, *slog.Logger) (node, error)

// process is what a node runs in.
type process struct {
	// tune has the system serve the process well, before anything is read; nil: it need not.
	tune  func() error
	build newNode
}

// How long garbage gathers before it is collected, and how much at most: a busy node would
// otherwise collect many times a second.
const (
	garbageGathers = time.Second
	garbageMax     = 64 << 20
)

// serve runs a broker until a signal or ctx stops it.
func serve(ctx context.Context, flags *config.Flags, stderr io.Writer, p process) error {
	var tuned error
	if p.tune != nil {
		tuned = p.tune()
	}
	cfg, err := config.Load(flags, config.RealSurroundings())
	if err != nil {
		return err
	}
	log := newLogger(stderr, cfg.Log)
	if cfg.Memory.GoLimitBytes > 0 {
		debug.SetMemoryLimit(cfg.Memory.GoLimitBytes)
	}
	defer tuning.PaceHeap(garbageGathers, garbageMax)()
	if tuned != nil {
		log.Debug("the node takes more processor time than it needs to", "error", tuned)
	}
	if cfg.HasSecrets() {
		if err := tuning.ForbidCoreDumps(); err != nil {
			log.Warn("a crash can leave keys and passwords in a core dump", "error", err)
		}
	}
	report(log, cfg)
	n, err := p.build(cfg, log)
	if err != nil {
		return err
	}
	defer goOnAtHangUp(log)()
	ctx, release := stopOnSignals(ctx, log, os.Interrupt, syscall.SIGTERM)
	defer release()
	defer announce(ctx, n.Ready(), cfg, stderr)()
	return n.Run(ctx)
}

// goOnAtHangUp keeps the broker when its terminal closes, or somebody has it reload: what
// can change while it runs, such as certificates, it finds by itself. release ends the
// goroutine that says so.
func goOnAtHangUp(log *slog.Logger) (release func()) {
	if signal.Ignored(syscall.SIGHUP) { // nohup has it ignored
		return func() {}
	}
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for range hangUps {
			log.Info("going on after SIGHUP: changed certificates are found without it, and settings count from the next start on", "pid", os.Getpid())
		}
	}()
	return func() {
		signal.Stop(hangUps)
		close(hangUps)
		<-ended
	}
}

// report says what of the configuration does nothing, or should be looked at.
func report(log *slog.Logger, cfg *config.Config) {
	for _, i := range cfg.Ignored {
		log.Info("settings that do nothing", "reason", i.Reason, "settings", i.Names)
	}
	if localcluster.Holds(cfg.DataDir) {
		log.Info("the data directory holds a cluster of chronik-server dev too, which this node is not of", "directory", cfg.DataDir)
	}
	for _, w := range cfg.Warnings {
		log.Warn("look at the configuration", "detail", w)
	}
}

// echoMax is how long after the first signal another is taken for the same one.
// timeout(1) and other wrappers signal both their child and its process group,
// and no hand is as fast.
const echoMax = 250 * time.Millisecond

// stopOnSignal is stopOnSignals for what runs in the foreground, and ends with its terminal.
func stopOnSignal(ctx context.Context, log *slog.Logger) (stopping context.Context, release func()) {
	stops := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup has it ignored
		stops = append(stops, syscall.SIGHUP)
	}
	return stopOnSignals(ctx, log, stops...)
}

// stopOnSignals ends the context at the first signal to stop, and the process at
// the second: whoever presses Ctrl+C twice does not want to wait for a clean
// stop, and the next start recovers. release ends the goroutine that waits.
func stopOnSignals(ctx context.Context, log *slog.Logger, stops ...os.Signal) (stopping context.Context, release func()) {
	// A log read by a pipe that has closed must not kill the broker.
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
				case time.Since(first) < echoMax:
					continue
				default:
					fmt.Fprintf(os.Stderr, "chronik-server: stopped at once by a second signal (%s)\n", s)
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
		signal.Stop(signals)
		close(done)
		<-ended
		cancel()
	}
}
