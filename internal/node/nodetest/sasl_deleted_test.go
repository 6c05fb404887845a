package nodetest_test

import (
	"encoding/base64"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// alice is a SCRAM user, and bob never was one.
func TestADeletedUsersTokensNoLongerLogIn(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	alice, bob := b.session(t, b.alice("SCRAM-SHA-512").franz()), b.session(t, saslPlain("bob"))
	create := func(by *brokertest.Raw, owner string, want *kerr.Error) sasl.Mechanism {
		t.Helper()
		token := by.Ask(&kmsg.CreateDelegationTokenRequest{
			Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner,
			Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: "alice"}},
		}).(*kmsg.CreateDelegationTokenResponse)
		if token.ErrorCode != codeOf(want) {
			t.Fatalf("error %d, want %v", token.ErrorCode, want)
		}
		return scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism()
	}
	remove := func(m kadm.ScramMechanism) {
		altered, err := b.admin.AlterUserSCRAMs(brokertest.Context(t), []kadm.DeleteSCRAM{{User: "alice", Mechanism: m}}, nil)
		require.NoError(t, errors.Join(err, altered.Error()))
	}
	hers, his := []sasl.Mechanism{create(alice, "alice", nil), create(bob, "alice", nil), create(alice, "bob", nil)}, create(bob, "bob", nil)
	expect := func(want error) {
		t.Helper()
		for _, token := range hers {
			b.expect(t, token, want)
		}
		b.expect(t, his, nil)
	}
	b.setPassword(t, "new-"+saslSecret)
	remove(kadm.ScramSha512)
	expect(nil)
	remove(kadm.ScramSha256)
	expect(kerr.SaslAuthenticationFailed)
	create(alice, "alice", kerr.DelegationTokenRequestNotAllowed) // on the connection that she still has
	b.setPassword(t, saslSecret)
	expect(kerr.SaslAuthenticationFailed)
}
