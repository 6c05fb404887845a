package goclients

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	kafkagoplain "github.com/segmentio/kafka-go/sasl/plain"
	kafkagoscram "github.com/segmentio/kafka-go/sasl/scram"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/xdg-go/scram"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const saslPassword = "hunter2"

var saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}

func asAlice() kgo.Opt { return kgo.SASL(plain.Auth{User: "alice", Pass: saslPassword}.AsMechanism()) }

// startSASLBroker starts a node that has the topic t, and knows alice by every mechanism. A secret in its log fails the test.
func startSASLBroker(t *testing.T, provider *oauthtest.Server) *brokertest.Broker {
	logger := logWithout(t, saslPassword, "eyJhbGci", "c=biws") // a JWT begins with eyJ, and SCRAM's proof follows c=biws
	b := brokertest.StartWith(t, t.TempDir(), broker.Options{Logger: logger},
		"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms="+strings.Join(saslMechanisms, ","),
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"+
			` user_alice="`+saslPassword+`";`,
		"sasl.oauthbearer.jwks.endpoint.url="+provider.JWKSURL, "sasl.oauthbearer.expected.issuer="+provider.Issuer,
		"sasl.oauthbearer.expected.audience="+provider.Audience, "connection.failed.authentication.delay.ms=0")
	ctx := brokertest.Context(t)
	client := b.Client(asAlice())
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := client.Admin.AlterUserSCRAMs(ctx, nil,
			[]kadm.UpsertSCRAM{{User: "alice", Mechanism: m, Iterations: 4096, Password: saslPassword}})
		require.NoError(t, errors.Join(err, altered.Error()))
	}
	client.CreateTopic("t", 1, 1)
	return b
}

// Each library produces a record by each mechanism that it has, and none with a wrong password.
func TestSASLClientsProduceByEveryMechanism(t *testing.T) {
	t.Parallel()
	provider, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(provider.Close)
	b := startSASLBroker(t, provider)
	ctx := brokertest.Context(t)
	var want []string
	f := func(library string, produce func(saslProducer, context.Context) error, mechanisms []string, refusal string) {
		t.Helper()
		for _, mechanism := range mechanisms {
			p := saslProducer{mechanism, "alice", saslPassword, b.Addr, library + " " + mechanism}
			if mechanism == "OAUTHBEARER" {
				p.password = provider.Token("alice", time.Hour)
			}
			if err := produce(p, ctx); err != nil {
				t.Fatalf("%s: %v", p.value, err)
			}
			want = append(want, p.value)
			p.password += "AA"
			if err := produce(p, ctx); !strings.Contains(fmt.Sprint(err), refusal) {
				t.Errorf("%s with a wrong password: %v", p.value, err)
			}
		}
	}
	f("sarama v0", saslBySarama(sarama.SASLHandshakeV0), saslMechanisms[:3], "EOF") // bare tokens have no place for an error
	f("sarama v1", saslBySarama(sarama.SASLHandshakeV1), saslMechanisms, "SASL Authentication failed")
	f("kafka-go", saslProducer.byKafkaGo, saslMechanisms[:3], "SASL Authentication Failed")
	expectValues(t, b, want, asAlice())
}

// saslProducer sends one value to the topic t. The password of OAUTHBEARER is a token.
type saslProducer struct{ mechanism, user, password, addr, value string }

func (p saslProducer) byKafkaGo(ctx context.Context) (err error) {
	dialer := kafkago.Dialer{SASLMechanism: kafkagoplain.Mechanism{Username: p.user, Password: p.password}}
	for _, hash := range []kafkagoscram.Algorithm{kafkagoscram.SHA256, kafkagoscram.SHA512} {
		if hash.Name() == p.mechanism {
			if dialer.SASLMechanism, err = kafkagoscram.Mechanism(hash, p.user, p.password); err != nil {
				return err
			}
		}
	}
	conn, err := dialer.DialLeader(ctx, "tcp", p.addr, "t", 0)
	if err != nil {
		return err
	}
	_, err = conn.WriteMessages(kafkago.Message{Value: []byte(p.value)})
	return errors.Join(err, conn.Close())
}

func saslBySarama(handshake int16) func(saslProducer, context.Context) error {
	return func(p saslProducer, _ context.Context) error {
		cfg := sarama.NewConfig()
		cfg.Version, cfg.Producer.Return.Successes, cfg.Metadata.Retry.Max = sarama.V2_8_0_0, true, 0
		cfg.ApiVersionsRequest = handshake != sarama.SASLHandshakeV0 // sarama refuses the two together
		s := &cfg.Net.SASL
		s.Enable, s.Version, s.Mechanism, s.User, s.Password = true, handshake, sarama.SASLMechanism(p.mechanism), p.user, p.password
		s.TokenProvider = saramaToken(p.password)
		s.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaSCRAM{mechanism: p.mechanism} }
		producer, err := sarama.NewSyncProducer([]string{p.addr}, cfg)
		if err != nil {
			return err
		}
		_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "t", Value: sarama.StringEncoder(p.value)})
		return errors.Join(err, producer.Close())
	}
}

type saramaToken string

func (s saramaToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(s)}, nil
}

// saramaSCRAM implements SCRAM for Sarama, which leaves that to its users.
type saramaSCRAM struct {
	*scram.ClientConversation
	mechanism string
}

func (s *saramaSCRAM) Begin(user, password, actsFor string) error {
	hash := scram.SHA256
	if s.mechanism == "SCRAM-SHA-512" {
		hash = scram.SHA512
	}
	client, err := hash.NewClient(user, password, actsFor)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}
