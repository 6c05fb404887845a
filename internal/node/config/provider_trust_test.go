package config

import "testing"

func TestTheProvidersAuthoritiesComeFromTheJAASLine(t *testing.T) {
	const store = "../../security/certificate/testdata/stores/truststore.p12"
	f := func(options, more, wantFile string) {
		t.Helper()
		line := ofListener + "oauthbearer.sasl.jaas.config=" + kafkaSecurity + "oauthbearer.OAuthBearerLoginModule required " + options
		if got := warns(t, user{file: byTokens + line + ";\n" + more}).Listeners[0].SASL.OAuth.Trust; got.File != wantFile {
			t.Errorf("%s: trusts %v", options, got)
		}
	}
	const named = `ssl.truststore.location="` + store + `" ssl.truststore.type="PKCS12" `
	f(named+`ssl.truststore.password="store-secret"`, "", store)
	f(named+`ssl.truststore.password="store-secret" ssl.protocol="TLS"`, "", store)
	f(named, "", store)
	f("", providerTrustSetting+"=/t", "/t")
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
