package goclients

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// With a client certificate, and without.
func TestClientsProduceAndConsumeOverTLS(t *testing.T) {
	t.Parallel()
	authority := certtest.NewAuthority(t, "ca")
	node := authority.Issue(t, pkix.Name{CommonName: "node"})
	alice := authority.Issue(t, pkix.Name{CommonName: "alice"})
	certificate, err := tls.X509KeyPair([]byte(alice.Certificate), []byte(alice.Key))
	require.NoError(t, err)
	for _, auth := range []string{"none", "requested", "required"} {
		t.Run(auth, func(t *testing.T) {
			b := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", "offsets.topic.num.partitions=1", "ssl.client.auth="+auth,
				"ssl.keystore.location="+certtest.Write(t, t.TempDir(), "keystore.pem", node.Certificate, node.Key),
				"ssl.truststore.location="+certtest.Write(t, t.TempDir(), "truststore.pem", authority.PEM))
			config := &tls.Config{RootCAs: authority.Pool()}
			if auth == "required" {
				config.Certificates = []tls.Certificate{certificate}
			}
			t.Run("sarama", func(t *testing.T) { saramaOverTLS(t, b.Addr, config) })
			t.Run("kafka-go", func(t *testing.T) { kafkaGoOverTLS(t, b.Addr, config) })
		})
	}
}

func saramaOverTLS(t *testing.T, addr string, config *tls.Config) {
	cfg := sarama.NewConfig()
	cfg.Net.TLS.Enable = true
	cfg.Net.TLS.Config = config
	saramaRoundTrip(t, addr, "sarama", cfg)
}

func kafkaGoOverTLS(t *testing.T, addr string, config *tls.Config) {
	ctx := brokertest.Context(t)
	writer := &kafkago.Writer{
		Addr: kafkago.TCP(addr), Topic: "kafka-go", AllowAutoTopicCreation: true, RequiredAcks: kafkago.RequireAll, BatchSize: 10,
		Transport: &kafkago.Transport{TLS: config},
	}
	defer writer.Close()
	var messages []kafkago.Message
	for i := range 50 {
		messages = append(messages, kafkago.Message{Value: fmt.Append(nil, i)})
	}
	require.NoError(t, writer.WriteMessages(ctx, messages...))
	reader := kafkago.NewReader(kafkago.ReaderConfig{
		Brokers: []string{addr}, Topic: "kafka-go", GroupID: "group", StartOffset: kafkago.FirstOffset, MaxWait: 100 * time.Millisecond,
		Dialer: &kafkago.Dialer{TLS: config}, JoinGroupBackoff: joinBackoff,
	})
	defer reader.Close()
	for i := range 50 {
		if m, err := reader.ReadMessage(ctx); err != nil || string(m.Value) != fmt.Sprint(i) {
			t.Fatalf("record %d is %q, %v", i, m.Value, err)
		}
	}
}
