// Package connection takes the address of the cluster and the login from the environment.
package connection

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Options returns the options that connect a client, followed by more.
func Options(more ...kgo.Opt) ([]kgo.Opt, error) {
	brokers := "localhost:9092"
	options := []kgo.Opt{
		// The client retries when it cannot connect, and says why only in its log.
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	}
	if dir := os.Getenv("EXAMPLE_USER_DIR"); dir != "" {
		config, err := trusting(filepath.Join(dir, "nodes-ca.pem"))
		if err != nil {
			return nil, err
		}
		keystore := filepath.Join(dir, "keystore.pem")
		certificate, err := tls.LoadX509KeyPair(keystore, keystore)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{certificate}
		options = append(options, kgo.DialTLSConfig(config))
	} else if user := os.Getenv("EXAMPLE_USER"); user != "" {
		config, err := trusting(os.Getenv("EXAMPLE_CA_FILE"))
		if err != nil {
			return nil, fmt.Errorf("EXAMPLE_CA_FILE: %w", err)
		}
		login := scram.Auth{User: user, Pass: os.Getenv("EXAMPLE_PASSWORD")}
		options = append(options, kgo.DialTLSConfig(config), kgo.SASL(login.AsSha512Mechanism()))
		brokers = "localhost:9292" // the port for passwords
	}
	options = append(options, kgo.SeedBrokers(strings.Split(cmp.Or(os.Getenv("EXAMPLE_BROKERS"), brokers), ",")...))
	return append(options, more...), nil
}

// trusting returns a configuration that accepts the nodes whose certificates the CA in this file has signed.
func trusting(file string) (*tls.Config, error) {
	ca, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("%s has no certificate", file)
	}
	return &tls.Config{RootCAs: roots}, nil
}
