package crosscheck

import (
	"crypto/pbkdf2"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/xdg-go/scram"

	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/sasl"
	"github.com/chronik/chronik/internal/testkit/require"
)

const scramPassword = "hunter2"

// scramUsers implements sasl.Credentials. Its users have scramPassword, for one mechanism only.
type scramUsers struct {
	names     []string
	mechanism credential.Mechanism
}

func (u scramUsers) SCRAM(user string, m credential.Mechanism) (credential.SCRAM, bool) {
	if m != u.mechanism || !slices.Contains(u.names, user) {
		return credential.SCRAM{}, false
	}
	const iterations = 4097
	salt := []byte("0123456789abcdefghijklmno")
	salted, _ := pbkdf2.Key(m.NewHash, scramPassword, salt, iterations, m.NewHash().Size())
	return credential.FromSaltedPassword(m, salt, salted, iterations), true
}

func (scramUsers) Token(string) *credential.Token { return nil }
func (scramUsers) Seed() []byte                   { return []byte("seed") }

// expectLogin logs in with an independent SCRAM client, which also checks the server's signature. want is the principal,
// or the beginning of the reason for the refusal.
func (u scramUsers) expectLogin(t *testing.T, m credential.Mechanism, user, password, authzID, want string) {
	t.Helper()
	server, err := sasl.New(sasl.Options{
		Config: sasl.Config{Mechanisms: []string{m.String()}}, Credentials: u, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	exchange, _ := server.Begin(m.String())
	hash := map[credential.Mechanism]scram.HashGeneratorFcn{credential.SHA256: scram.SHA256, credential.SHA512: scram.SHA512}[m]
	client, err := hash.NewClientUnprepped(user, password, authzID)
	require.NoError(t, err)
	conversation := client.NewConversation()
	var reply []byte
	var identity *sasl.Identity
	for {
		message, err := conversation.Step(string(reply))
		require.NoError(t, err)
		if conversation.Valid() {
			break
		}
		buffer := []byte(message)
		reply, identity, err = exchange.Step(t.Context(), buffer)
		clear(buffer) // a connection reuses the memory
		if err != nil {
			failure := fmt.Sprintf("%#v", err)
			if identity != nil || !strings.HasPrefix(err.(*sasl.Failure).Reason, want) || strings.Contains(failure, scramPassword) {
				t.Errorf("got %v, %s; want %q", identity, failure, want)
			}
			return
		}
	}
	if identity == nil || identity.Principal.String() != want {
		t.Errorf("got %v, want %q", identity, want)
	}
}

func TestSCRAMAgreesWithAnotherImplementation(t *testing.T) {
	for _, m := range []credential.Mechanism{credential.SHA256, credential.SHA512} {
		// SASLprep would make "IX" of the numeral.
		users := scramUsers{[]string{"bob", "CN=a,O==2C", "\u2168"}, m}
		for _, user := range users.names {
			users.expectLogin(t, m, user, scramPassword, user, "User:"+user)
		}
		users.expectLogin(t, m, "bob", scramPassword, "", "User:bob")
		users.expectLogin(t, m, "bob", scramPassword, "admin", "the authorization id")
		users.expectLogin(t, m, "bob", "other", "", "wrong password")
		users.expectLogin(t, m, "IX", scramPassword, "", "unknown user")
	}
	scramUsers{[]string{"alice"}, credential.SHA256}.expectLogin(t, credential.SHA512, "alice", scramPassword, "",
		"no password for this mechanism")
}
