package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Options say how a cluster is reached.
type Options struct {
	Servers []string       // host:port of some brokers
	TLS     *tls.Config    // nil: they are spoken to in the clear
	SASL    sasl.Mechanism // nil: there is no login
	ID      string         // what brokers are told that the client is; "": chronik
	Origin  string         // who has named the servers, for errors; "": --bootstrap-servers
	// Timeout is how long an answer is waited for. It is set where a person waits, so requests
	// are also repeated sooner. 0 leaves both to package kgo.
	Timeout time.Duration
	// Dial, if not nil, makes the connections, with their TLS. Failures are then not diagnosed.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Tuning counts over what follows from the fields above.
	Tuning []kgo.Opt
}

// backoff begins low: a coordinator that loads, or a leader that is new, is ready in milliseconds.
func backoff(failures int) time.Duration { return 5 * time.Millisecond << min(failures, 8) }

func (o Options) origin() string { return cmp.Or(o.Origin, "--bootstrap-servers") }

// Kafka are the same for a client of package kgo.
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
		overhead := min(max(o.Timeout, time.Second), 15*time.Minute) // kgo takes no other
		opts = append(opts, kgo.RetryTimeout(o.Timeout), kgo.RequestTimeoutOverhead(overhead), kgo.RetryBackoffFn(backoff))
		if o.Timeout < answerMax {
			opts = append(opts, kgo.DialTimeout(o.Timeout))
		}
	}
	return append(opts, o.Tuning...)
}

// Check says whether the addresses are any.
func (o Options) Check() error {
	if err := kgo.ValidateOpts(o.Kafka()...); err != nil {
		return fmt.Errorf("%s: %w", o.origin(), err)
	}
	return nil
}

func (o Options) addresses() string { return strings.Join(o.Servers, ",") }

// Flags are those by which all programs are told how to reach a cluster. Errors of this
// package name them.
type Flags struct {
	servers       []string
	commandConfig string
}

// Add adds the flags to a set.
func (f *Flags) Add(set *pflag.FlagSet) {
	set.StringSliceVar(&f.servers, "bootstrap-servers", []string{"localhost:9092"}, "`host:port,...` of brokers")
	set.StringVar(&f.commandConfig, "command-config", "", "`file` of Kafka's client settings, for TLS and logins: security.protocol, ssl.* and sasl.*")
}

// Options reads the file, where one is named.
func (f *Flags) Options() (Options, error) {
	if f.commandConfig == "" {
		return Options{Servers: f.servers}, nil
	}
	o, err := ReadCommandConfig(f.commandConfig)
	o.Servers = f.servers
	if err != nil {
		return o, fmt.Errorf("--command-config: %w", err)
	}
	return o, nil
}
