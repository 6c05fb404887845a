package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// saslExchange authenticates a connection, and returns the lifetime of its session.
func saslExchange(t *testing.T, c *brokertest.Raw, m sasl.Mechanism) (time.Duration, error) {
	t.Helper()
	if err := saslHandshake(c, m.Name()); err != nil {
		return 0, err
	}
	session, message, err := m.Authenticate(t.Context(), "")
	require.NoError(t, err)
	for {
		request := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message}
		c.Send(brokertest.Frame(request, 1))
		answer, err := c.Answer(request)
		if err != nil {
			return 0, err
		}
		r := answer.(*kmsg.SASLAuthenticateResponse)
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return 0, fmt.Errorf("%w %s", err, *r.ErrorMessage)
		}
		var done bool
		if done, message, err = session.Challenge(r.SASLAuthBytes); err != nil {
			message = []byte{1} // acknowledges OAUTHBEARER's refusal, which franz-go does not
		} else if done {
			return time.Duration(r.SessionLifetimeMillis) * time.Millisecond, nil
		}
	}
}

func saslHandshake(c *brokertest.Raw, mechanism string) error {
	return kerr.ErrorForCode(c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism}).(*kmsg.SASLHandshakeResponse).ErrorCode)
}

// saslServed reports whether a Metadata request succeeds on a connection.
func saslServed(c *brokertest.Raw) bool {
	request := &kmsg.MetadataRequest{Version: 9}
	c.Send(brokertest.Frame(request, 1))
	answer, err := c.Answer(request)
	return err == nil && len(answer.(*kmsg.MetadataResponse).Brokers) > 0
}

func (b *saslBroker) session(t *testing.T, m sasl.Mechanism) *brokertest.Raw {
	t.Helper()
	c := b.Raw(t)
	if _, err := saslExchange(t, c, m); err != nil {
		t.Fatal(err)
	}
	return c
}

// saslAwaitEnd asks until the broker has closed the connection.
func saslAwaitEnd(c *brokertest.Raw) {
	require.Until(c.T, "the end of the session", func() bool { return !saslServed(c) })
	c.Closed()
}

func TestSASLSessionEndsAtItsMechanismsLimit(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t, "listener.name.sasl_plaintext.scram-sha-256.connections.max.reauth.ms=100")
	unlimited, limited := b.session(t, saslPlain("alice")), b.Raw(t)
	if lifetime, err := saslExchange(t, limited, b.alice("SCRAM-SHA-256").franz()); err != nil || lifetime <= 0 ||
		lifetime > 100*time.Millisecond {
		t.Fatalf("the session lasts %v, %v", lifetime, err)
	}
	saslAwaitEnd(limited)
	if !saslServed(unlimited) {
		t.Error("another mechanism's session has ended too")
	}
}

// A client that was idle renews its session when that is over already.
func TestSASLSessionEndsWithItsTokenUnlessItIsRenewed(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	b := startSASLBroker(t)
	short := saslLogin{"OAUTHBEARER", "alice", b.provider.Token("alice", -22*time.Second)}.franz() // the skew is 30 s
	early, idle, expiring := b.session(t, short), b.session(t, short), b.session(t, short)
	if _, err := saslExchange(t, early, b.alice("OAUTHBEARER").franz()); err != nil {
		t.Fatal(err)
	}
	saslAwaitEnd(expiring)
	if _, err := saslExchange(t, idle, b.alice("OAUTHBEARER").franz()); err != nil || !saslServed(idle) || !saslServed(early) {
		t.Errorf("a renewed session is not served: %v", err)
	}
}

func TestSASLSessionIsRenewedOnlyByTheSameLogin(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t, "connections.max.reauth.ms=3600000")
	f := func(again sasl.Mechanism, accepted bool) {
		t.Helper()
		c := b.session(t, saslPlain("alice"))
		_, err := saslExchange(t, c, again)
		if served := saslServed(c); (err == nil) != accepted || served != accepted {
			t.Errorf("got %v; served afterwards: %t", err, served)
		}
	}
	f(saslPlain("alice"), true)
	f(saslPlain("bob"), false)
	f(saslLogin{"PLAIN", "alice", "not-" + saslSecret}.franz(), false)
	f(b.alice("SCRAM-SHA-256").franz(), false)
}

// saslRenewals counts a client's successful logins beyond one for each connection.
type saslRenewals struct {
	sasl.Mechanism
	count atomic.Int64
}

func (r *saslRenewals) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	r.count.Add(-1)
}

func (r *saslRenewals) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	session, first, err := r.Mechanism.Authenticate(ctx, host)
	return saslCounted{session, &r.count}, first, err
}

type saslCounted struct {
	sasl.Session
	count *atomic.Int64
}

func (s saslCounted) Challenge(reply []byte) (bool, []byte, error) {
	done, message, err := s.Session.Challenge(reply)
	if done && err == nil {
		s.count.Add(1)
	}
	return done, message, err
}

func TestSASLSessionsAreRenewedUnderLoad(t *testing.T) {
	t.Parallel()
	b, ctx := startSASLBroker(t, "connections.max.reauth.ms=2100"), brokertest.Context(t) // franz-go renews a second early
	renewals := &saslRenewals{Mechanism: b.alice("SCRAM-SHA-256").franz()}
	c := b.Client(kgo.SASL(renewals), kgo.WithHooks(renewals), kgo.AllowAutoTopicCreation(), kgo.ProducerBatchMaxBytes(1024),
		kgo.DefaultProduceTopic("t"), kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	// The connections for producing and for fetching are renewed twice each.
	for round := 0; renewals.count.Load() < 4; round++ {
		var want []string
		for i := range 500 {
			want = append(want, fmt.Sprint(round, i))
			c.Produce(ctx, kgo.StringRecord(want[i]), nil)
		}
		if got := c.ReadValues(len(want)); !slices.Equal(got, want) {
			t.Fatalf("round %d: read back %d records that are not those produced", round, len(got))
		}
	}
}

func TestSASLHandshakeListsTheMechanismsToAClientOfAnother(t *testing.T) {
	t.Parallel()
	c := startSASLBroker(t).Raw(t)
	r := c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "GSSAPI"}).(*kmsg.SASLHandshakeResponse)
	if !errors.Is(kerr.ErrorForCode(r.ErrorCode), kerr.UnsupportedSaslMechanism) || !slices.Equal(r.SupportedMechanisms, saslMechanisms) {
		t.Errorf("got %+v", r)
	}
	c.Closed()
}
