// Package brokertest runs real brokers for tests: inside the test's process, on free loopback ports
// and a real directory, or as child processes where a test must kill them. All stop when the test ends.
//
// It is only a kit. The tests lie with their subjects, most of them in the packages named nodetest.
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
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// startMax bounds how long a broker may take to start or to stop before the
// test fails; it is a safety net, not a promise.
const startMax = 90 * time.Second

// Broker is a running broker.
type Broker struct {
	Addr string // host:port of its first listener
	Dir  string
	T    testing.TB // the test that it belongs to

	running *broker.Broker
	stop    context.CancelFunc
	done    chan error
}

// Start runs a broker in dir until the test ends or Stop. Settings are
// name=value, as for --override. Its files are on a CachedDisk.
func Start(t testing.TB, dir string, settings ...string) *Broker {
	t.Helper()
	return StartLogged(t, dir, Logger(t), settings...)
}

// StartLogged is Start for a test that looks at the broker's log, or does not want it.
func StartLogged(t testing.TB, dir string, logger *slog.Logger, settings ...string) *Broker {
	t.Helper()
	return StartWith(t, dir, broker.Options{Logger: logger}, settings...)
}

// StoreURL is the remote.storage.url of brokers that are given a store.
const StoreURL = "file:///brokertest"

// StartTiered is Start for a broker with an object store, such as a memstore.
func StartTiered(t testing.TB, dir string, store objstore.Store, settings ...string) *Broker {
	t.Helper()
	return StartWith(t, dir, broker.Options{Logger: Logger(t), Store: store}, settings...)
}

// StartWith is Start with all options but the Config.
func StartWith(t testing.TB, dir string, o broker.Options, settings ...string) *Broker {
	t.Helper()
	b := LaunchWith(t, dir, o, settings...)
	b.AwaitReady()
	return b
}

// fewOffsetsPartitions replaces the default of 50, which a test would pay for with its first group.
const fewOffsetsPartitions = "offsets.topic.num.partitions=3"

// LaunchWith is StartWith, but does not wait until the broker is ready.
func LaunchWith(t testing.TB, dir string, o broker.Options, settings ...string) *Broker {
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
	b := &Broker{Dir: dir, T: t, running: running, stop: cancel, done: make(chan error, 1)}
	go func() { b.done <- running.Run(ctx) }()
	AtEnd(t, func() {
		if b.done != nil {
			b.Stop()
		}
	})
	return b
}

// AwaitReady waits until the broker serves clients.
func (b *Broker) AwaitReady() {
	b.T.Helper()
	select {
	case <-b.running.Ready():
	case err := <-b.done:
		b.done = nil
		b.T.Fatalf("the broker did not start: %v", err)
	case <-time.After(startMax):
		b.T.Fatal("the broker did not start in time")
	}
	if len(b.running.Endpoints()) == 0 {
		return // a dedicated controller has no address for clients
	}
	e := b.running.Endpoints()[0]
	b.Addr = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// Ended waits until the broker has ended by itself, and returns why.
func (b *Broker) Ended() error {
	err := <-b.done
	b.done = nil
	return err
}

// Image is the metadata as the broker has it.
func (b *Broker) Image() *meta.Image { return b.running.Image() }

// ConsoleURL is the address of its console.
func (b *Broker) ConsoleURL() string { return b.running.ConsoleURL() }

// HTTPURL returns the URL of http.addr.
func (b *Broker) HTTPURL() string { return b.running.HTTPURL() }

// Stop shuts the broker down gracefully. An error fails the test.
func (b *Broker) Stop() {
	b.T.Helper()
	b.stop()
	select {
	case err := <-b.done:
		if err != nil {
			b.T.Errorf("the broker did not stop cleanly: %v", err)
		}
	case <-time.After(startMax):
		b.T.Fatal("the broker did not stop in time")
	}
	b.done = nil
}

// Client is a client of the broker, closed with the test.
func (b *Broker) Client(opts ...kgo.Opt) *testclient.Client {
	b.T.Helper()
	return Client(b.T, b.Addr, opts...)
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
	return testclient.New(t, ClientOptions(addr, opts...)...)
}

// ClientOptions returns the options of Client, for a test that makes its own kind of client.
func ClientOptions(addr string, opts ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(addr), kgo.MetadataMinAge(metadataAge), kgo.RetryBackoffFn(backoff)}, opts...)
}

// Logger writes INFO and above to the test's log.
func Logger(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelInfo}))
}

// Context returns a context with a timeout of two minutes, enough for any step of a test.
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// AtEnd is t.Cleanup that lets go of f afterwards. Package testing keeps a parallel test's cleanups until all tests have
// ended, and with them every broker that has ever run.
func AtEnd(t testing.TB, f func()) {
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

// StrictLogger writes to the test's log, and fails the test if a node logs an error.
func StrictLogger(t testing.TB) *slog.Logger {
	return logtest.OnError(Logger(t), func(r slog.Record) { t.Errorf("logged as an error: %s", r.Message) })
}

// PlainUsers is the start of the setting that lists the PLAIN users of the listener SASL_PLAINTEXT.
const PlainUsers = "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"
