package security

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/certs"
)

// The mechanisms of SASL.
const (
	byPlain    = "PLAIN"
	bySCRAM256 = "SCRAM-SHA-256"
	bySCRAM512 = "SCRAM-SHA-512"
	byOAuth    = "OAUTHBEARER"
)

// The classes that lines of JAAS name.
const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
)

// login is a client's credentials. Only Java uses the fields that are not in JSON.
type login struct {
	Mechanism string `json:"mechanism"` // empty: by a certificate
	User      string `json:"user"`
	Password  string `json:"password"`
	TokenURL  string `json:"tokenURL"` // where OAUTHBEARER trades the two for a token

	listener  string
	scope     string // that OAUTHBEARER asks for, if not the provider's default
	delegated bool   // User and Password are the id and the HMAC of a delegation token
}

// passwordOf follows the rule of oauthtest.
func passwordOf(user string) string { return user + "-secret" }

func loginOf(user, mechanism string) login {
	return login{Mechanism: mechanism, User: user, Password: passwordOf(user), listener: "SASL_SSL"}
}

// withWrongPassword returns the same user with a wrong password.
func (l login) withWrongPassword() login {
	l.Password = passwordOf("another")
	return l
}

// createCommand returns the command that creates the SCRAM user.
func (l login) createCommand() string {
	return fmt.Sprintf("configs --alter --entity-type users --entity-name %s --add-config %s=[password=%s]", l.User, l.Mechanism,
		l.Password)
}

// grantCommand returns the command that adds an ACL for the user.
func (l login) grantCommand(operation, resources string) string {
	return fmt.Sprintf("acls --add --allow-principal User:%s --operation %s %s", l.User, operation, resources)
}

func (l login) saslSettings() []string {
	jaas := fmt.Sprintf("%s required username=%q password=%q tokenauth=%t;", scramModule, l.User, l.Password, l.delegated)
	var more []string
	switch l.Mechanism {
	case byPlain:
		jaas = fmt.Sprintf("%s required username=%q password=%q;", plainModule, l.User, l.Password)
	case byOAuth:
		jaas = oauthModule + " required;"
		more = []string{
			"sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
			"sasl.oauthbearer.token.endpoint.url=" + l.TokenURL,
			"sasl.oauthbearer.client.credentials.client.id=" + l.User,
			"sasl.oauthbearer.client.credentials.client.secret=" + l.Password,
		}
		if l.scope != "" {
			more = append(more, "sasl.oauthbearer.scope="+l.scope)
		}
	}
	return append(more, "sasl.mechanism="+l.Mechanism, "sasl.jaas.config="+jaas)
}

func (g *securedCluster) bootstrap(who login) string {
	return strings.Join(g.listeners[who.listener], ",")
}

// clientFile overwrites the Java client's settings file, and returns its path.
func (g *securedCluster) clientFile(c *harness.Check, who login) string {
	settings := certs.StoreSettings(g.Dir, true)
	if who.Mechanism != "" {
		settings = append(who.saslSettings(), "ssl.truststore.location="+filepath.Join(g.Dir, "trust.jks"),
			"ssl.truststore.password="+certs.StorePassword)
	}
	settings = append(settings, "security.protocol="+who.listener, "bootstrap.servers="+g.bootstrap(who))
	return c.WriteSettings(filepath.Join(g.Dir, "client.properties"), settings)
}
