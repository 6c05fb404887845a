package nodetest_test

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// tlsBroker is a broker whose listener speaks SSL, and what its clients need.
type tlsBroker struct {
	*brokertest.Broker
	authority *certtest.Authority
	dir       string // of its PEM files
}

// startTLSBroker runs a broker with an authority and a certificate of its own.
func startTLSBroker(t *testing.T, settings ...string) tlsBroker {
	t.Helper()
	s := tlsBroker{authority: certtest.NewAuthority(t, "ca"), dir: t.TempDir()}
	s.keystore(t, s.authority, "node")
	s.Broker = brokertest.Start(t, t.TempDir(), append([]string{
		"listeners=SSL://127.0.0.1:0", "offsets.topic.num.partitions=1",
		"ssl.keystore.location=" + filepath.Join(s.dir, "keystore.pem"),
		"ssl.truststore.location=" + certtest.Write(t, s.dir, "truststore.pem", s.authority.PEM),
	}, settings...)...)
	return s
}

// keystore replaces the broker's keystore atomically, with a new certificate.
func (s tlsBroker) keystore(t testing.TB, by *certtest.Authority, name string) {
	t.Helper()
	pair := by.Issue(t, pkix.Name{CommonName: name})
	next := certtest.Write(t, s.dir, "next.pem", pair.Certificate, pair.Key)
	require.NoError(t, os.Rename(next, filepath.Join(s.dir, "keystore.pem")))
}

// client returns a client's TLS configuration, with a certificate from the CA unless that is nil.
func (s tlsBroker) client(t testing.TB, by *certtest.Authority) *tls.Config {
	t.Helper()
	c := &tls.Config{RootCAs: s.authority.Pool()}
	if by != nil {
		pair := by.Issue(t, pkix.Name{CommonName: "alice"})
		certificate, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
		require.NoError(t, err)
		c.Certificates = []tls.Certificate{certificate}
	}
	return c
}

// With a client certificate, and without.
func TestFranzGoProducesAndConsumesOverTLS(t *testing.T) {
	t.Parallel()
	for _, auth := range []string{"none", "requested", "required"} {
		t.Run(auth, func(t *testing.T) {
			s := startTLSBroker(t, "ssl.client.auth="+auth)
			config := s.client(t, nil)
			if auth == "required" {
				config = s.client(t, s.authority)
			}
			s.franz(t, config)
		})
	}
}

func (s tlsBroker) franz(t *testing.T, config *tls.Config) {
	c := s.Client(kgo.DialTLSConfig(config), kgo.ConsumeTopics("franz"), kgo.AllowAutoTopicCreation(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	var want []string
	for i := range 500 {
		want = append(want, fmt.Sprintf("%d %s", i, strings.Repeat("x", 1000)))
	}
	c.Send(testclient.Records("franz", want...)...)
	if got := c.ReadValues(len(want)); !slices.Equal(got, want) {
		t.Errorf("read back %d records that are not the %d produced", len(got), len(want))
	}
}

// A client that shows no certificate, or one of another authority's, is not served; and a client
// that knows another authority does not believe the broker.
func TestStrangersAreNotServedOverTLS(t *testing.T) {
	t.Parallel()
	s := startTLSBroker(t, "ssl.client.auth=required")
	another := certtest.NewAuthority(t, "ca")
	for name, config := range map[string]*tls.Config{
		"no certificate":                  s.client(t, nil),
		"another authority's":             s.client(t, another),
		"does not know the broker's own":  {RootCAs: another.Pool(), Certificates: s.client(t, s.authority).Certificates},
		"speaks an older version than is": {RootCAs: s.authority.Pool(), MaxVersion: tls.VersionTLS11},
	} {
		c := s.Client(kgo.DialTLSConfig(config), kgo.RequestRetries(0))
		if err := c.Ping(brokertest.Context(t)); err == nil {
			t.Errorf("%s: is served", name)
		}
	}
	if err := s.Client(kgo.RequestRetries(0)).Ping(brokertest.Context(t)); err == nil {
		t.Error("without TLS: is served")
	}
}

// A renewed certificate is served without a restart, and open connections stay.
func TestRenewedCertificateIsServed(t *testing.T) {
	t.Parallel()
	s := startTLSBroker(t)
	ctx := brokertest.Context(t)
	before := s.Client(kgo.DialTLSConfig(s.client(t, nil)))
	require.NoError(t, before.Ping(ctx))
	s.keystore(t, s.authority, "renewed")
	require.Until(t, "the renewed certificate", func() bool {
		c, err := tls.Dial("tcp", s.Addr, s.client(t, nil))
		require.NoError(t, err)
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0].Subject.CommonName == "renewed"
	})
	if err := before.Ping(ctx); err != nil {
		t.Error(err)
	}
}

// Nobody is told a private key, or what Kafka takes for a secret besides.
func TestKeysAreNotDescribed(t *testing.T) {
	t.Parallel()
	authority := certtest.NewAuthority(t, "ca")
	pair := authority.Issue(t, pkix.Name{CommonName: "node"})
	b := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", "ssl.keystore.certificate.chain="+pair.Certificate,
		"ssl.keystore.key="+pair.Key,
		"ssl.client.auth=requested", "ssl.truststore.certificates="+authority.PEM)
	c := b.Client(kgo.DialTLSConfig(&tls.Config{RootCAs: authority.Pool()}))
	described, err := c.Admin.DescribeBrokerConfigs(brokertest.Context(t), 1)
	require.NoError(t, err)
	shown := 0
	for _, config := range described[0].Configs {
		for _, synonym := range config.Synonyms {
			if synonym.Value != nil && strings.Contains(*synonym.Value, "-----BEGIN") {
				t.Errorf("a synonym of %s is shown", config.Key)
			}
		}
		switch config.Key {
		case "ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.truststore.certificates":
			shown++
			if config.Value != nil || !config.Sensitive {
				t.Errorf("%s is shown", config.Key)
			}
		}
	}
	if shown != 3 {
		t.Errorf("%d of 3 settings are listed", shown)
	}
}

// Listeners with TLS and without stand side by side, and each advertises its own.
func TestListenersWithTLSAndWithout(t *testing.T) {
	t.Parallel()
	plain := "127.0.0.1:" + brokertest.FreePort(t)
	s := startTLSBroker(t, "listeners=OUT://127.0.0.1:0,PLAINTEXT://"+plain, "listener.security.protocol.map=OUT:SSL",
		"listener.name.out.ssl.enabled.protocols=TLSv1.3")
	ctx := brokertest.Context(t)
	for addr, opts := range map[string][]kgo.Opt{s.Addr: {kgo.DialTLSConfig(s.client(t, nil))}, plain: nil} {
		c := brokertest.Client(t, addr, append(opts, kgo.DefaultProduceTopic("both"), kgo.AllowAutoTopicCreation())...)
		if err := c.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Errorf("%s: %v", addr, err)
		}
		told, err := c.Admin.BrokerMetadata(ctx)
		require.NoError(t, err)
		if got := net.JoinHostPort(told.Brokers[0].Host, fmt.Sprint(told.Brokers[0].Port)); got != addr {
			t.Errorf("at %s clients are told %s", addr, got)
		}
	}
	if c, err := tls.Dial("tcp", s.Addr, &tls.Config{RootCAs: s.authority.Pool(), MaxVersion: tls.VersionTLS12}); err == nil {
		c.Close()
		t.Error("a listener of TLS 1.3 alone speaks 1.2")
	}
}

// A keystore that cannot be used stops the start, before anything is touched.
func TestUselessKeystoreStopsTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data, absent := filepath.Join(dir, "data"), filepath.Join(dir, "absent.pem")
	set := pflag.NewFlagSet("chronik-server", pflag.ContinueOnError)
	flags := config.NewFlags(set)
	require.NoError(t, set.Parse([]string{"--data-dir", data, "-o", "listeners=SSL://127.0.0.1:0", "-o", "ssl.keystore.location=" + absent}))
	cfg, err := config.Load(flags, config.Surroundings{})
	require.NoError(t, err)
	b, err := broker.New(broker.Options{Config: cfg, Logger: brokertest.Logger(t)})
	require.NoError(t, err)
	err = b.Run(t.Context())
	if want := "listener SSL: ssl.keystore.location: " + absent +
		" cannot be read: no such file or directory; name a PEM file that this process may read"; err == nil || err.Error() != want {
		t.Errorf("Run: %v\nwant %s", err, want)
	}
	if _, err := os.Stat(data); !os.IsNotExist(err) {
		t.Errorf("the data directory was made: %v", err)
	}
}
