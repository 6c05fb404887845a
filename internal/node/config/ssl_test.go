package config

import (
	"crypto/tls"
	"reflect"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/certificate"
)

func file(setting, path string) certificate.Source {
	return certificate.Source{Setting: setting, File: path}
}

// Each listener has its own settings where there are, and all listeners' otherwise.
func TestListenersOfSSLHaveTheirOwnSettingsOrThoseOfAll(t *testing.T) {
	c := mustLoad(t, user{file: "listeners=PLAINTEXT://:1,SSL://:2,My.Out://:3\nlistener.security.protocol.map=MY.OUT:SSL\n" +
		"ssl.keystore.location=/k.pem\nssl.keystore.type=pem\nlistener.name.my.out.ssl.keystore.location=/own.pem\n" +
		"ssl.truststore.location=/t.pem\nlistener.name.ssl.ssl.client.auth=requested\n" +
		"listener.name.my.out.ssl.enabled.protocols=TLSv1.3,TLSv1.1\n" +
		"listener.name.my.out.ssl.key.password=secret\n"})
	keystore, own := file("ssl.keystore.location", "/k.pem"), file("listener.name.my.out.ssl.keystore.location", "/own.pem")
	password := certificate.Source{Setting: "listener.name.my.out.ssl.key.password", Text: "secret"}
	for i, want := range []*certificate.Options{
		nil,
		{Listener: "SSL", Identity: certificate.Identity{Chain: keystore, Key: keystore}, ClientAuth: tls.VerifyClientCertIfGiven,
			Trust: file("ssl.truststore.location", "/t.pem"), MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13},
		{Listener: "MY.OUT", Identity: certificate.Identity{Chain: own, Key: own, Password: password},
			MinVersion: tls.VersionTLS13, MaxVersion: tls.VersionTLS13},
	} {
		if got := c.Listeners[i]; !reflect.DeepEqual(got.TLS, want) || (got.Protocol == server.SSL) != (want != nil) {
			t.Errorf("%s %s: %+v, want %+v", got.Protocol, got.Name, got.TLS, want)
		}
	}
	if len(c.Ignored) != 0 {
		t.Errorf("ignored: %+v", c.Ignored)
	}
}

// TLS settings of Kafka's own files stop no start where no listener uses TLS. They are listed.
func TestSettingsOfSSLThatNoListenerUsesAreListed(t *testing.T) {
	c := mustLoad(t,
		user{file: "ssl.keystore.location=/k.jks\nssl.keystore.type=JKS\nssl.keystore.password=x\nssl.client.auth=required\n" +
			"ssl.enabled.protocols=TLSv1.1\nlistener.name.out.ssl.client.auth=none\n"})
	var got []string
	for _, ignored := range c.Ignored {
		if ignored.Reason == unusedReason {
			got = ignored.Names
		}
	}
	if want := []string{"listener.name.out.ssl.client.auth", "ssl.client.auth", "ssl.enabled.protocols",
		"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type"}; !slices.Equal(got, want) {
		t.Errorf("listed %q, want %q", got, want)
	}
	c = mustLoad(t, user{file: "listeners=SSL://:1\nssl.keystore.certificate.chain=c\nssl.keystore.key=k\nssl.truststore.location=/t\n"})
	if want := []Ignored{{unusedReason, []string{"ssl.truststore.location"}}}; !reflect.DeepEqual(c.Ignored, want) {
		t.Errorf("ignored %+v, want %+v: no client is asked for a certificate", c.Ignored, want)
	}
}

func TestWhatIsWrongWithSSLIsSaidInASentence(t *testing.T) {
	f := func(settings, want string) {
		t.Helper()
		wantError(t, user{file: "listeners=SSL://:1\n" + settings}, "listener SSL: "+want)
	}
	const at, key = "server.properties:2: ", "ssl.keystore.location=/k\n"
	f("", "it speaks SSL and has no certificate; set ssl.keystore.location to a file (PEM, "+
		"JKS or PKCS#12) with the certificate chain and its private key")
	f("ssl.keystore.key=x\n", at+"ssl.keystore.key is given without its certificate; set ssl.keystore.certificate.chain")
	f("ssl.keystore.certificate.chain=x\n", at+"ssl.keystore.certificate.chain is given without its private key; set ssl.keystore.key")
	f(key+"ssl.keystore.key=x\n", at+"ssl.keystore.location and the texts ssl.keystore.certificate.chain and ssl.keystore.key both set "+
		"the certificate; leave one of them out")
	f("ssl.keystore.type=PKCS11\n"+key, at+"ssl.keystore.type is PKCS11, and only PEM, JKS and PKCS12 are supported; "+
		"convert the store with `keytool -importkeystore -deststoretype PKCS12`")
	f("ssl.enabled.protocols=TLSv1.1,TLSv1\n"+key,
		at+`ssl.enabled.protocols names "TLSv1.1,TLSv1", and only TLSv1.2 and TLSv1.3 are supported; add one of them, or leave it out`)
	f("ssl.client.auth=required\n"+key, "ssl.client.auth is required, and no truststore is set; set ssl.truststore.location to a file "+
		"(PEM, JKS or PKCS#12) with the authorities that sign those of clients")
	f("ssl.truststore.location=/t\nssl.truststore.certificates=x\nssl.client.auth=requested\n"+key,
		at+"ssl.truststore.location and ssl.truststore.certificates both set the truststore; leave one of them out")
	f("ssl.keystore.type=JKS\nssl.keystore.certificate.chain=c\nssl.keystore.key=k\n",
		at+"ssl.keystore.type is JKS, and the certificates are given as text, which is PEM; set ssl.keystore.type=PEM")
}

func TestSettingsOfOneListenerAreCheckedAsThoseOfAll(t *testing.T) {
	u := user{file: "listener.name.out.ssl.client.auth=maybe\n"}
	const want = `server.properties:1: listener.name.out.ssl.client.auth: "maybe" is not one of required, requested, none`
	wantError(t, u, want)
}

func TestStoresHaveTheirPasswordsAndCertificatesTheirUsers(t *testing.T) {
	const ssl = "listeners=SSL://:1\nssl.keystore.location=/k.jks\n"
	l := mustLoad(t, user{file: ssl + "ssl.keystore.password=store \nssl.key.password=key \nssl.client.auth=required\n" +
		"ssl.truststore.location=/t.p12\nssl.truststore.type=pkcs12\nssl.truststore.password=trust\n" +
		"ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1/L\n"}).Listeners[0]
	if i := l.TLS.Identity; i.Key.StorePassword != "store" || i.Chain != i.Key || i.Password.Text != "key" ||
		l.TLS.Trust.StorePassword != "trust" {
		t.Errorf("got %+v", l.TLS)
	}
	if name, err := l.MappingRules.User("CN=Alice,O=Shop"); name != "alice" {
		t.Errorf("user %q, %v", name, err)
	}
	stops(t, user{file: ssl + "ssl.cipher.suites=A\n"}, "server.properties:3: ssl.cipher.suites: ")
	stops(t, user{file: ssl + "ssl.principal.mapping.rules=RULE:x\n"}, "server.properties:3: ssl.principal.mapping.rules: ")
}

func TestWithSASLOnlyAListenersOwnClientAuthCounts(t *testing.T) {
	const both = "listeners=SSL://:1,SASL_SSL://:2\nsasl.enabled.mechanisms=SCRAM-SHA-512\nssl.keystore.location=/k\n" +
		"ssl.truststore.location=/t\nssl.client.auth=required\n"
	c := warns(t, user{file: both}, "set listener.name.sasl_ssl.ssl.client.auth to required or none")
	if c.Listeners[0].TLS.ClientAuth != tls.RequireAndVerifyClientCert || c.Listeners[1].TLS.ClientAuth != tls.NoClientCert {
		t.Errorf("SSL %v, SASL_SSL %v", c.Listeners[0].TLS.ClientAuth, c.Listeners[1].TLS.ClientAuth)
	}
	c = warns(t, user{file: both + "listener.name.sasl_ssl.ssl.client.auth=required\n"})
	if got := c.Listeners[1].TLS.ClientAuth; got != tls.RequireAndVerifyClientCert {
		t.Errorf("with its own: %v", got)
	}
}
