package client

import (
	"os"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/security/sasl/kerberos/kerberostest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestKerberosLoginsAreFoundAsByJavaAndKcat(t *testing.T) {
	keytab := kerberostest.Keytab(t, kerberostest.NewService(t, "alice", 1, "one"))
	module := `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="` + keytab + `" principal="alice";`
	t.Setenv("KRB5_CONFIG", kerberostest.Conf(t))
	t.Setenv("KRB5CCNAME", "FILE:/cache")
	t.Setenv("KAFKA_OPTS", "")
	f := func(text, service, cache string) {
		t.Helper()
		l := optionsOfFile(t, "security.protocol=SASL_PLAINTEXT\n"+text).SASL.(gssapiLogin)
		if l.Service != service || l.Cache != cache || cache == "" && l.Client.String() != "alice@EXAMPLE.TEST" {
			t.Errorf("%s: %s, %s, %v", text, l.Service, l.Cache, l.Client)
		}
	}
	f("sasl.jaas.config="+module, "kafka", "")
	f("sasl.mechanisms=GSSAPI\nsasl.kerberos.service.name=k\nsasl.kerberos.principal=alice\nsasl.kerberos.keytab="+keytab, "k", "")
	f("sasl.mechanism=GSSAPI", "kafka", "/cache")
	f(`sasl.jaas.config=a.Krb5LoginModule required useTicketCache=true ticketCache="/own" serviceName=k;`, "k", "/own")
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+certtest.Write(t, t.TempDir(), "jaas", "KafkaClient {"+module+"};"))
	f("", "kafka", "")
}

func TestInlinedKerberosLoginHasOnlyItsOwnKeysAndNeedsNoFile(t *testing.T) {
	keytab := kerberostest.Keytab(t, kerberostest.NewService(t, "alice", 1, "one"), kerberostest.NewService(t, "alice", 2, "two"),
		kerberostest.NewService(t, "bob", 2, "three"))
	conf := kerberostest.Conf(t)
	given := map[string]string{protocol: "SASL_PLAINTEXT", kerberosPrincipal: "alice", kerberosKeytab: keytab, kerberosConf: conf}
	inlined, err := Inline(given)
	require.NoError(t, err)
	require.NoError(t, os.Remove(keytab))
	o, err := InlinedOptions(inlined)
	require.NoError(t, err)
	if keys, _ := o.SASL.(gssapiLogin).Keys(); len(keys) != 1 || keys[0].Version != 2 || !HasSecrets(inlined) {
		t.Errorf("keys %v", keys)
	}

	t.Setenv("KAFKA_OPTS", "")
	delete(given, kerberosKeytab)
	if _, err := Inline(given); err == nil || !strings.Contains(err.Error(), "needs a keytab") {
		t.Errorf("a ticket cache: %v", err)
	}
	for _, more := range [][2]string{
		{mechanism, "gssapi"}, {jaasLine, "a.Krb5LoginModule required;"}, {jaasLine, `a.Krb5LoginModule required keyTab="/k";`},
		{kerberosKeytab, keytab}, {kerberosConf, conf},
	} {
		_, err := InlinedOptions(map[string]string{protocol: "SASL_PLAINTEXT", more[0]: more[1]})
		if err == nil || !strings.Contains(err.Error(), "reads no file") {
			t.Errorf("%s: %v", more, err)
		}
	}
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=/of/the/node")
	if o, err := InlinedOptions(nil); err != nil || o.SASL != nil {
		t.Errorf("without a login: %v, %v", o.SASL, err)
	}
}
