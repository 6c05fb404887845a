package client

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"strings"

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
}

// Kafka are the same for a client of package kgo.
func (o Options) Kafka() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(o.Servers...), kgo.ClientID(cmp.Or(o.ID, "chronik"))}
	if o.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(o.TLS))
	}
	if o.SASL != nil {
		opts = append(opts, kgo.SASL(o.SASL))
	}
	return opts
}

// Check says whether the addresses are any.
func (o Options) Check() error {
	if err := kgo.ValidateOpts(o.Kafka()...); err != nil {
		return fmt.Errorf("--bootstrap-servers: %w", err)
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
