package config

import (
	"os"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/sasl/kerberos"
	"github.com/chronik/chronik/internal/security/sasl/kerberos/kerberostest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestKerberosIsConfiguredAsInKafka(t *testing.T) {
	keytab, conf := kerberostest.Keytab(t, kerberostest.NewService(t, "kafka/h", 1, "one")), kerberostest.Conf(t)
	module := func(principal string) string {
		return `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="` + keytab + `" ` + principal + ";"
	}
	line := func(principal string) string {
		return withSASL + krb5ConfSetting + "=" + conf + "\nlistener.name.sasl_plaintext.gssapi.sasl.jaas.config=" + module(principal) + "\n"
	}
	f := func(u user, warnings ...string) {
		t.Helper()
		a := warns(t, u, warnings...).Listeners[0].SASL.Kerberos
		if name, err := a.Rules.User(kerberos.Name{Components: []string{"alice"}, Realm: kerberostest.Realm}); name != "alice" || a.Keytab != keytab {
			t.Errorf("%+v: %q, %v", a, name, err)
		}
	}
	const own = `principal="kafka/h@EXAMPLE.TEST"`
	f(user{file: line(own)})
	f(user{file: line(`principal="kafka/h"`) + "security.inter.broker.protocol=SASL_PLAINTEXT\nsasl.mechanism.inter.broker.protocol=GSSAPI\n" +
		"sasl.enabled.mechanisms=GSSAPI\nsasl.kerberos.service.name=kafka\nsasl.kerberos.kinit.cmd=/bin/kinit"})
	f(user{file: line(`principal="*" serviceName=kafka`)})
	f(user{file: line(own) + krb5ConfSetting + "=" + tempFile(t, "", 0o600)}) // the principal's realm is the default
	f(user{file: line(own) + serviceSetting + "=other"}, "clients must name the service kafka")
	for _, section := range []string{"KafkaServer", "sasl_plaintext.KafkaServer"} {
		file := tempFile(t, section+" {\n"+module(own)+"\n};\nClient { a.Other required; };", 0o644)
		f(user{file: withSASL, environ: []string{"KAFKA_OPTS=-Djava.security.krb5.conf=" + conf + " -Djava.security.auth.login.config=" + file}})
	}

	refused := func(file, want string) {
		t.Helper()
		if _, err := (user{file: file}).load(t); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused(line(`principal="kafka/other"`), "no AES key of kafka/other@EXAMPLE.TEST; it has such keys of kafka/h@EXAMPLE.TEST")
	refused(line(""), "names no principal")
	refused(line(own)+rulesSetting+"=DEFAULT,RULE:x", rulesSetting+": rule 2")
	refused(line(own)+krb5ConfSetting+"="+conf+".none", krb5ConfSetting+": open ")
	require.NoError(t, os.Chmod(keytab, 0o644))
	refused(line(own), "chmod 600")
	f(user{file: line(own), environ: []string{"CHRONIK_IN_IMAGE=true"}}, "chmod 600")
}
