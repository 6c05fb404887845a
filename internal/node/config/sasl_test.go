package config

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl"
	"github.com/chronik/chronik/internal/security/sasl/oauth"
)

func TestListenersAndMechanismsHaveTheirOwnSettingsOrThoseOfAll(t *testing.T) {
	c := warns(t, user{file: `listeners=PLAINTEXT://localhost:1,IN://localhost:2,SASL_SSL://:3
listener.security.protocol.map=IN:SASL_PLAINTEXT
ssl.keystore.location=/k
sasl.enabled.mechanisms=SCRAM-SHA-256, scram-sha-512,SCRAM-SHA-256,
connections.max.reauth.ms=1000
listener.name.in.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.in.connections.max.reauth.ms=2000
listener.name.in.scram-sha-256.connections.max.reauth.ms=0
listener.name.in.plain.sasl.jaas.config=` + plainLine + `\
    username="broker" password="one" \
    user_alice="two; three";
`, environ: []string{Variable("listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms") + "=3000"}})
	for i, want := range []*sasl.Config{
		nil,
		{Mechanisms: []string{"PLAIN", "SCRAM-SHA-256"}, Plain: map[string]string{"alice": "two; three"},
			ReauthMax: map[string]time.Duration{"PLAIN": 2 * time.Second}},
		{Mechanisms: []string{"SCRAM-SHA-256", "SCRAM-SHA-512"},
			ReauthMax: map[string]time.Duration{"SCRAM-SHA-256": time.Second, "SCRAM-SHA-512": 3 * time.Second}},
	} {
		if l := c.Listeners[i]; !reflect.DeepEqual(l.SASL, want) || (l.TLS != nil) != (i == 2) {
			t.Errorf("%s: %+v, want %+v; TLS %v", l.Name, l.SASL, want, l.TLS)
		}
	}
	if len(c.Ignored) > 0 {
		t.Errorf("ignored %+v", c.Ignored)
	}
}

func TestUsersOfPlainAreFoundInKafkasOrder(t *testing.T) {
	f := func(want, file string, environ ...string) {
		t.Helper()
		if got := warns(t, user{file: byPlain + file, environ: environ}).Listeners[0].SASL.Plain; !maps.Equal(got,
			map[string]string{"a": want}) {
			t.Errorf("users %v, want those of %s", got, want)
		}
	}
	const (
		general = "sasl.jaas.config=" + plainLine + "user_a=general;\n"
		server  = "Client { a.B required; };\nKafkaServer {\n" + plainLine + "user_a=server;\n" + plainLine + "user_a=second;\n" +
			kafkaSecurity + "scram.ScramLoginModule required user_b=scram;\n};\n"
	)
	all, own := tempFile(t, server, 0o600), tempFile(t, server+"sasl_plaintext.KafkaServer { "+plainLine+"user_a=listener; };", 0o600)
	f("general", general)
	f("server", general+"java.security.auth.login.config="+all)
	f("server", "", "KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config="+all+" -Da=b")
	f("listener", "", `KAFKA_OPTS="-Djava.security.auth.login.config==file:`+own+`"`)
	f("line", ofListener+"plain.sasl.jaas.config="+plainLine+"user_a=line;", "KAFKA_OPTS=-Djava.security.auth.login.config="+own)
	// A shell may have the variable for Kafka's tools.
	warns(t, user{environ: []string{"KAFKA_OPTS=-Djava.security.auth.login.config=/no/such"}})
}

func TestTokensAreCheckedAsTheSettingsSay(t *testing.T) {
	file := byTokens + ofListener + "oauthbearer.sasl.server.callback.handler.class=" + kafkaSecurity +
		"oauthbearer.OAuthBearerValidatorCallbackHandler\n"
	for _, line := range []string{"expected.audience=a, b", "required.scope=c", "sub.claim.name=email",
		"scope.claim.name=scp", "clock.skew.seconds=1", "groups.claim.name=roles", "groups.claim.delimiter=;",
		"jwks.endpoint.refresh.ms=2000", "jwks.endpoint.retry.backoff.ms=3000", "jwks.endpoint.retry.backoff.max.ms=4000",
		"jwks.endpoint.truststore.location=/t"} {
		file += ofListener + "oauthbearer." + oauthPrefix + line + "\n"
	}
	want := &oauth.Config{JWKSURL: "https://id.example/keys", Issuer: "id", Audiences: []string{"a", "b"},
		RequiredScopes: []string{"c"}, SubjectClaim: "email", GroupsClaim: "roles", GroupsDelimiter: ";",
		ScopeClaim: "scp", ClockSkew: time.Second, Refresh: 2 * time.Second, RetryBackoff: 3 * time.Second,
		RetryBackoffMax: 4 * time.Second, Trust: certificate.Source{Setting: providerTrustSetting, File: "/t"}}
	if got := warns(t, user{file: file}).Listeners[0].SASL.OAuth; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	for _, claim := range []string{"issuer", "audience"} {
		without := byTokens + oauthPrefix + "expected." + claim + "=\n"
		stops(t, user{file: without}, "set "+oauthPrefix+"expected."+claim)
		warns(t, user{file: without + oauthPrefix + "allow.unverified." + claim + "=true\n"})
	}
}

func TestLoginsThatAreNotServedAreRefusedWithWhatToWrite(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		stops(t, user{file: file}, want)
	}
	f(withSASL, "set sasl.enabled.mechanisms to some of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER")
	f(withSASL+"sasl.enabled.mechanisms=GSSAPI", "GSSAPI: no keytab is given; write listener.name.")
	f(withSASL+"sasl.enabled.mechanisms=,", `"" is not one of`)
	f(withSASL+"sasl.enabled.mechanisms=SCRAM-SHA-512,AWS_MSK_IAM", `"AWS_MSK_IAM" is not one of`)
	f(withSASL+"sasl.enabled.mechanisms='PLAIN'", `"'PLAIN'" is not one of`)
	f(byPlain, "write "+ofListener+"plain.sasl.jaas.config="+plainLine+`user_NAME="PASSWORD";`)
	f(byPlain+"sasl.jaas.config=com.example.LdapLoginModule required;",
		"server.properties:3: sasl.jaas.config: a login module is none of Kafka's own")
	f(byPlain+ofListener+"plain.sasl.server.callback.handler.class=com.example.Ldap",
		"is com.example.Ldap, and chronik runs no Java classes")
	f(byPlain+loginFileSetting+"=/no/such", "/no/such cannot be read")
	f(byPlain+loginFileSetting+"="+tempFile(t, "KafkaServer { a.B required; };", 0o600), "none of Kafka's own")
	f(byPlain+loginFileSetting+"="+tempFile(t, "KafkaServer { "+plainLine+`user_a="${a}"; };`, 0o600), "the password itself")
	f(byTokens+oauthPrefix+"jwks.endpoint.url=", "unsecured tokens")
	f(byTokens+oauthPrefix+"jwks.endpoint.url=id.example/keys", "write https://host/path")
	f(byTokens+oauthPrefix+"jwt.validator.class="+kafkaSecurity+"oauthbearer.ClientJwtValidator", "leave it out")
	f(byTokens+"sasl.server.callback.handler.class="+kafkaSecurity+
		"oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler", "has signed")
}

func TestMechanismsThatLetNobodyInAreNotOffered(t *testing.T) {
	c := warns(t, user{file: withSASL + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\n"}, "PLAIN has no users")
	if got := c.Listeners[0].SASL.Mechanisms; !slices.Equal(got, []string{"SCRAM-SHA-256"}) {
		t.Errorf("mechanisms %q", got)
	}
}
