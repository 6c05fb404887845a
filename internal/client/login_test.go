package client

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// LoginFile returns client properties with a SASL mechanism and the options of its JAAS line.
func loginFile(mechanism, options string) string {
	return fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\nsasl.jaas.config=some.LoginModule required %s;\n",
		mechanism, options)
}

func optionsOfFile(t *testing.T, text string) Options {
	t.Helper()
	o, err := ReadCommandConfig(certtest.Write(t, t.TempDir(), "client.properties", text))
	require.NoError(t, err)
	return o
}

func TestInvalidSASLSettingsAreRefused(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v, want %q", err, want)
		}
	}
	const endpoint = tokenURL + "=https://localhost/token"
	f("security.protocol=SASL_SSL", "sasl.mechanism is missing; write PLAIN, ")
	f(loginFile("NTLM", ""), "sasl.mechanism is NTLM; ")
	f("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN",
		"write sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required")
	f(loginFile("SCRAM-SHA-256", `password="hunter2"`), "SCRAM-SHA-256 needs a name and a password")
	f(loginFile("PLAIN", `username="a" password "hunter2"`), "sasl.jaas.config: ")
	f(loginFile("OAUTHBEARER", ""), "needs "+tokenURL)
	f(loginFile("OAUTHBEARER", "")+tokenURL+"=https://a:hunter2@localhost:port", "needs "+tokenURL)
	f(loginFile("OAUTHBEARER", `clientSecret="hunter2"`)+endpoint, "needs "+clientID)
	f(loginFile("OAUTHBEARER", `clientId="a" clientSecret="hunter2" ssl.truststore.location="/no"`)+endpoint,
		"sasl.jaas.config: ssl.truststore.location: ")
}
