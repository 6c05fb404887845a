package config

import "testing"

func TestTheProvidersAuthoritiesComeFromTheJAASLine(t *testing.T) {
	const store = "../../security/certificate/testdata/stores/truststore.p12"
	f := func(options, more, wantFile string, warnings ...string) {
		t.Helper()
		line := ofListener + "oauthbearer.sasl.jaas.config=" + kafkaSecurity + "oauthbearer.OAuthBearerLoginModule required " + options
		if got := warns(t, user{file: byTokens + line + ";\n" + more}, warnings...).Listeners[0].SASL.OAuth.Trust; got.File != wantFile {
			t.Errorf("%s: trusts %v", options, got)
		}
	}
	const named = `ssl.truststore.location="` + store + `" ssl.truststore.type="PKCS12" `
	f(named+`ssl.truststore.password="store-secret"`, "", store)
	f(named+`ssl.truststore.password="store-secret" ssl.protocol="TLS"`, "", store, "ssl.protocol in the JAAS line")
	f(named, "", store)
	f(named, providerTrustSetting+"=/t", "/t", "ssl.truststore.location, ssl.truststore.type in the JAAS line")
}

func TestTheConsoleRequestsTheAudienceThatTheListenerExpects(t *testing.T) {
	f := func(more, want string) {
		t.Helper()
		const signOn = "console.url=https://c.example/\nconsole.oidc.issuer.url=https://id.example/\nconsole.oidc.client.id=app\n"
		if got := mustLoad(t, user{file: byTokens + signOn + more}).Console.OIDC.Audience; got != want {
			t.Errorf("%s: %q, want %q", more, got, want)
		}
	}
	f("", "kafka")
	f(oauthPrefix+"expected.audience=a,b", "")
	f(oauthPrefix+"expected.audience=app", "")
	f(consoleAudience+"=other", "other")
	f(consoleAudience+"=none", "")
}
