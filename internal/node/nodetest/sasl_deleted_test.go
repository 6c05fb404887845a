package nodetest_test

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func wantServed(t *testing.T, all ...*brokertest.Raw) {
	t.Helper()
	for i, c := range all {
		if !saslServed(c) {
			t.Errorf("connection %d has ended", i)
		}
	}
}

// awaitRevocations returns once the node has acted on all earlier changes of users. It revokes a token, and awaits the effect.
func (b *saslBroker) awaitRevocations(t *testing.T) {
	t.Helper()
	token, err := b.admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	require.NoError(t, err)
	c := b.session(t, scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism())
	_, err = b.admin.ExpireDelegationToken(t.Context(), token.HMAC, -time.Millisecond)
	require.NoError(t, err)
	c.Closed()
}

// alice is a SCRAM user, and bob never was one.
func TestADeletedUserLosesItsTokensAndConnections(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	alice, bob := b.session(t, b.alice("SCRAM-SHA-512").franz()), b.session(t, saslPlain("bob"))
	create := func(by *brokertest.Raw, owner string) sasl.Mechanism {
		t.Helper()
		token := by.Ask(&kmsg.CreateDelegationTokenRequest{
			Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner,
			Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: "alice"}},
		}).(*kmsg.CreateDelegationTokenResponse)
		require.NoError(t, kerr.ErrorForCode(token.ErrorCode))
		return scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism()
	}
	remove := func(m kadm.ScramMechanism) {
		altered, err := b.admin.AlterUserSCRAMs(brokertest.Context(t), []kadm.DeleteSCRAM{{User: "alice", Mechanism: m}}, nil)
		require.NoError(t, errors.Join(err, altered.Error()))
	}
	hers, his := []sasl.Mechanism{create(alice, "alice"), create(bob, "alice"), create(alice, "bob")}, create(bob, "bob")
	expect := func(want error) {
		t.Helper()
		for _, token := range hers {
			b.expect(t, token, want)
		}
		b.expect(t, his, nil)
	}
	ending := []*brokertest.Raw{alice, b.session(t, hers[0]), b.session(t, hers[1]), b.session(t, hers[2])}
	staying := []*brokertest.Raw{bob, b.session(t, his), b.session(t, saslPlain("alice")), b.session(t, b.alice("OAUTHBEARER").franz())}
	b.setPassword(t, "new-"+saslSecret)
	remove(kadm.ScramSha512)
	expect(nil)
	b.awaitRevocations(t)
	wantServed(t, ending...)
	remove(kadm.ScramSha256)
	for _, c := range ending {
		c.Closed()
	}
	b.awaitRevocations(t)
	wantServed(t, staying...)
	expect(kerr.SaslAuthenticationFailed)
	b.setPassword(t, saslSecret)
	expect(kerr.SaslAuthenticationFailed)
}

func TestAUserWhoDeletesItselfIsAnsweredAndItsWaitingFetchEnds(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	_, err := b.admin.CreateTopic(t.Context(), 1, 1, nil, "t")
	require.NoError(t, err)
	reader, deleter := b.session(t, b.alice("SCRAM-SHA-256").franz()), b.session(t, b.alice("SCRAM-SHA-512").franz())
	reader.Send(brokertest.Frame(&kmsg.FetchRequest{
		Version: 4, ReplicaID: -1, MaxWaitMillis: 3_600_000, MinBytes: 1, MaxBytes: 1 << 20,
		Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20}}}},
	}, 1))
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha512, kadm.ScramSha256} {
		answer := deleter.Ask(&kmsg.AlterUserSCRAMCredentialsRequest{
			Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "alice", Mechanism: int8(m)}},
		})
		require.NoError(t, kerr.ErrorForCode(answer.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode))
	}
	reader.Closed()
	deleter.Closed()
}

func TestAUserWhoIsRemovedFromPLAINLosesItsConnections(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	byPlain, bySCRAM, bob := b.session(t, saslPlain("alice")), b.session(t, b.alice("SCRAM-SHA-256").franz()), b.session(t, saslPlain("bob"))
	name, value, _ := strings.Cut(strings.Replace(saslUsers("sasl_plaintext"), "user_alice", "user_carol", 1), "=")
	altered, err := b.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, 1)
	require.NoError(t, err)
	require.NoError(t, altered[0].Err)
	byPlain.Closed()
	wantServed(t, bySCRAM, bob)
}
