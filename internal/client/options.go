package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Options says how to connect to a cluster.
type Options struct {
	Servers []string       // the bootstrap servers, as host:port
	TLS     *tls.Config    // nil means plaintext
	SASL    sasl.Mechanism // nil means no SASL
	ID      string         // the client id; the default is chronik
	Origin  string         // where Servers came from, for errors; the default is --bootstrap-servers
	// SettingsOrigin says where TLS and SASL came from, for errors. The default is --command-config.
	SettingsOrigin string
	// Dropped says why entries of the truststore are not used. Bundles made for Java have some, so that is only
	// reported if a server's CA is unknown.
	Dropped []error
	// Timeout bounds each request. It is meant for interactive use, so it also shortens the retry backoff. 0 keeps kgo's defaults.
	Timeout time.Duration
	// Dial, if set, opens the connections, including their TLS. Failures are then not diagnosed.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Tuning holds further kgo options, which override those derived from the fields above.
	Tuning []kgo.Opt
}

// backoff starts low, because a loading coordinator or a new leader is ready within milliseconds.
func backoff(failures int) time.Duration { return 5 * time.Millisecond << min(failures, 8) }

func (o Options) origin() string { return cmp.Or(o.Origin, "--bootstrap-servers") }

func (o Options) settings() string { return cmp.Or(o.SettingsOrigin, "--command-config") }

// Kafka returns the equivalent options for a kgo client.
func (o Options) Kafka() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(o.Servers...), kgo.ClientID(cmp.Or(o.ID, "chronik"))}
	if o.Dial != nil {
		opts = append(opts, kgo.Dialer(o.Dial))
	} else if o.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(o.TLS))
	}
	if o.SASL != nil {
		opts = append(opts, kgo.SASL(o.SASL))
	}
	if o.Timeout > 0 {
		overhead := min(max(o.Timeout, time.Second), 15*time.Minute) // the range that kgo accepts
		// The last retry begins early enough to be answered. If a caller's deadline ends it, kgo does not say why it has retried.
		retries := o.Timeout - min(o.Timeout/5, time.Second)
		opts = append(opts, kgo.RetryTimeout(retries), kgo.RequestTimeoutOverhead(overhead), kgo.RetryBackoffFn(backoff))
		if o.Timeout < defaultTimeout {
			opts = append(opts, kgo.DialTimeout(o.Timeout))
		}
	}
	return append(opts, o.Tuning...)
}

// Check validates the options, in particular the syntax of the addresses.
func (o Options) Check() error {
	if err := kgo.ValidateOpts(o.Kafka()...); err != nil {
		return fmt.Errorf("%s: %w", o.origin(), err)
	}
	return nil
}

// Listens reports whether an address accepts connections. It sends no request.
func (o Options) Listens(ctx context.Context, address string) bool {
	dial := o.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func (o Options) addresses() string { return strings.Join(o.Servers, ",") }

// Flags holds --bootstrap-servers and --command-config, which our programs share. The errors of this package refer to them.
type Flags struct {
	servers       string
	commandConfig string
	set           *pflag.FlagSet
}

// Add adds the flags to a set. Of several lists of servers the last one counts, since they may be of different clusters.
func (f *Flags) Add(set *pflag.FlagSet) {
	f.set = set
	set.StringVar(&f.servers, "bootstrap-servers", "localhost:9092", "`host:port,...` of brokers")
	set.StringVar(&f.commandConfig, "command-config", "",
		"`file` of Kafka client properties, for bootstrap.servers, security.protocol, ssl.* and sasl.*")
}

// Options returns the connection options, and reads the file of --command-config if one is given. The file's
// servers replace the default, so that its login does not go to another cluster.
func (f *Flags) Options() (Options, error) {
	servers := SplitServers(f.servers)
	switch {
	case len(servers) == 0:
		return Options{}, errors.New("--bootstrap-servers: give the brokers' addresses, such as localhost:9092,localhost:9093")
	case f.commandConfig == "" && f.set.Changed("command-config") && !f.set.Changed("bootstrap-servers"):
		return Options{}, errors.New("--command-config is empty, and no other flag names the cluster")
	case f.commandConfig == "":
		return Options{Servers: servers}, nil
	}
	o, err := ReadCommandConfig(f.commandConfig)
	if len(o.Servers) == 0 || f.set.Changed("bootstrap-servers") {
		o.Servers = servers
	} else {
		o.Origin = "--command-config " + f.commandConfig + " at"
	}
	if err != nil {
		return o, fmt.Errorf("--command-config: %w", err)
	}
	return o, nil
}
