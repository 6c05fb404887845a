// Package brokertest runs real brokers for tests: inside the test's process, on free loopback ports
// and a real directory, or as child processes where a test must kill them. All stop when the test ends.
package brokertest

import (
	"context"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/console"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/admin"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// startMax bounds how long a broker may take to start or to stop before the
// test fails; it is a safety net, not a promise.
const startMax = 90 * time.Second

// Broker is a running broker.
type Broker struct {
	Addr string // host:port of its first listener
	Dir  string

	t       testing.TB
	running *broker.Broker
	stop    context.CancelFunc
	done    chan error
}

// Start runs a broker in dir until the test ends or Stop. Settings are
// name=value, as for --override. Its files are on a CachedDisk.
func Start(t testing.TB, dir string, settings ...string) *Broker {
	t.Helper()
	return start(t, dir, logger(t), settings...)
}

// StoreURL is the remote.storage.url of brokers that are given a store.
const StoreURL = "file:///brokertest"

// StartTiered is Start for a broker with an object store, such as a memstore.
func StartTiered(t testing.TB, dir string, store objstore.Store, settings ...string) *Broker {
	t.Helper()
	return StartWith(t, dir, broker.Options{Logger: logger(t), Store: store}, settings...)
}

// StartWith is Start with all options but the Config.
func StartWith(t testing.TB, dir string, o broker.Options, settings ...string) *Broker {
	t.Helper()
	b := launchWith(t, dir, o, settings...)
	b.awaitReady()
	return b
}

func start(t testing.TB, dir string, logger *slog.Logger, settings ...string) *Broker {
	t.Helper()
	return StartWith(t, dir, broker.Options{Logger: logger}, settings...)
}

// launch starts a broker without waiting until it is ready.
func launch(t testing.TB, dir string, logger *slog.Logger, settings ...string) *Broker {
	t.Helper()
	return launchWith(t, dir, broker.Options{Logger: logger}, settings...)
}

// fewOffsetsPartitions replaces the default of 50, which a test would pay for with its first group.
const fewOffsetsPartitions = "offsets.topic.num.partitions=3"

// launchWith is launch with all options but the Config.
func launchWith(t testing.TB, dir string, o broker.Options, settings ...string) *Broker {
	t.Helper()
	args := []string{"--data-dir", dir, "--override", fewOffsetsPartitions}
	if o.FS == nil {
		o.FS = CachedDisk()
	}
	if o.Store != nil {
		args = append(args, "--override", "remote.storage.url="+StoreURL)
	}
	for _, s := range settings {
		args = append(args, "--override", s)
	}
	if !slices.ContainsFunc(settings, func(s string) bool { return strings.HasPrefix(s, "listeners=") }) {
		args = append(args, "--kafka-port", "0")
	}
	set := pflag.NewFlagSet("chronik-server", pflag.ContinueOnError)
	flags := config.NewFlags(set)
	must(t, set.Parse(args))
	cfg, err := config.Load(flags, config.Surroundings{
		Hostname: os.Hostname, Root: os.DirFS("/"), // and no environment: the test alone decides
	})
	must(t, err)
	o.Config = cfg
	o.Console = func(c consoleconfig.Options) (admin.Console, error) { return console.New(c) }
	running, err := broker.New(o)
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	b := &Broker{Dir: dir, t: t, running: running, stop: cancel, done: make(chan error, 1)}
	go func() { b.done <- running.Run(ctx) }()
	atEnd(t, func() {
		if b.done != nil {
			b.Stop()
		}
	})
	return b
}

// awaitReady waits until the broker serves clients.
func (b *Broker) awaitReady() {
	b.t.Helper()
	select {
	case <-b.running.Ready():
	case err := <-b.done:
		b.done = nil
		b.t.Fatalf("the broker did not start: %v", err)
	case <-time.After(startMax):
		b.t.Fatal("the broker did not start in time")
	}
	e := b.running.Endpoints()[0]
	b.Addr = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// Image is the metadata as the broker has it.
func (b *Broker) Image() *meta.Image { return b.running.Image() }

// ConsoleURL is the address of its console.
func (b *Broker) ConsoleURL() string { return b.running.ConsoleURL() }

// HTTPURL returns the URL of http.addr.
func (b *Broker) HTTPURL() string { return b.running.HTTPURL() }

// Stop shuts the broker down gracefully. An error fails the test.
func (b *Broker) Stop() {
	b.t.Helper()
	b.stop()
	select {
	case err := <-b.done:
		if err != nil {
			b.t.Errorf("the broker did not stop cleanly: %v", err)
		}
	case <-time.After(startMax):
		b.t.Fatal("the broker did not stop in time")
	}
	b.done = nil
}

// Client is a client of the broker, closed with the test.
func (b *Broker) Client(opts ...kgo.Opt) *testclient.Client {
	b.t.Helper()
	return Client(b.t, b.Addr, opts...)
}

// metadataAge is how long clients cache metadata. It is short because tests poll for changes.
const metadataAge = 50 * time.Millisecond

// backoff is how long clients wait after a number of failures. It starts far below franz-go's 250 ms, since a coordinator or
// a leader is usually there within milliseconds. It grows, so that a request's 20 retries still last for half a minute.
func backoff(failures int) time.Duration {
	return retry.Backoff{Min: 5 * time.Millisecond, Max: 2560 * time.Millisecond}.Delay(failures)
}

// Client is a client of the node at an address, closed with the test.
func Client(t testing.TB, addr string, opts ...kgo.Opt) *testclient.Client {
	t.Helper()
	defaults := []kgo.Opt{kgo.SeedBrokers(addr), kgo.MetadataMinAge(metadataAge), kgo.RetryBackoffFn(backoff)}
	return testclient.New(t, append(defaults, opts...)...)
}

// logger writes INFO and above to the test's log.
func logger(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelInfo}))
}

// Context returns a context with a timeout of two minutes, enough for any step of a test.
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// atEnd is t.Cleanup that lets go of f afterwards. Package testing keeps a parallel test's cleanups until all tests have
// ended, and with them every broker that has ever run.
func atEnd(t testing.TB, f func()) {
	t.Cleanup(func() {
		f()
		f = nil
	})
}

// must ends the test if there is an error.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
