package config

import (
	"crypto/tls"
	"maps"
	"strings"
	"testing"
	"testing/fstest"
)

func TestBitnamisUsersLogInWithPlainAndSCRAM(t *testing.T) {
	with := func(environ string) user {
		return user{environ: strings.Fields("CHRONIK_IN_IMAGE=true KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092 " + environ)}
	}
	c := mustLoad(t, with(`KAFKA_CLIENT_USERS=ann,bob@example KAFKA_CLIENT_PASSWORDS=a]\;b'c`))
	if got := c.Listeners[0].SASL; len(got.Mechanisms) != 3 || !maps.Equal(got.Plain, map[string]string{"ann": `a]\`, "bob@example": `b'c`}) {
		t.Errorf("%q, %q", got.Mechanisms, got.Plain)
	}
	if len(c.FirstUsers) != 4 || c.FirstUsers[3].Name != "bob@example" {
		t.Errorf("%+v", c.FirstUsers)
	}
	for environ, want := range map[string]string{
		"KAFKA_CLIENT_USERS=ann,bob KAFKA_CLIENT_PASSWORDS=secret":                     "give each user one password",
		"KAFKA_INTER_BROKER_USER=node KAFKA_INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT": "set KAFKA_INTER_BROKER_PASSWORD",
		"KAFKA_CLIENT_USERS=ann KAFKA_CLIENT_PASSWORDS_FILE=secret":                    "KAFKA_CLIENT_PASSWORDS_FILE names no file",
		`KAFKA_CLIENT_USERS=ann KAFKA_CLIENT_PASSWORDS="secret"`:                       "no double quote",
		"KAFKA_CLIENT_USERS=ann": "give each user one password",
	} {
		if _, err := with(environ).load(t); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", environ, err)
		}
	}
}

func TestBitnamisUserBetweenBrokersLogsInAtThatListenerOnly(t *testing.T) {
	c := mustLoad(t, user{environ: strings.Fields("CHRONIK_IN_IMAGE=true KAFKA_CFG_LISTENERS=CLIENT://:9092,INTERNAL://:9094 " +
		"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT KAFKA_INTER_BROKER_PASSWORD=between " +
		"KAFKA_CLIENT_USERS=ann KAFKA_CLIENT_PASSWORDS=overridden KAFKA_CLIENT_PASSWORDS_FILE=" + tempFile(t, "first\n", 0o600))})
	if got := c.Listeners[0].SASL.Plain; !maps.Equal(got, map[string]string{"ann": "first"}) {
		t.Errorf("clients: %q", got)
	}
	if got := c.Listeners[1].SASL.Plain; !maps.Equal(got, map[string]string{"ann": "first", "user": "between"}) {
		t.Errorf("between brokers: %q", got)
	}
}

func TestBitnamisListenersRequireCertificatesUnlessToldOtherwise(t *testing.T) {
	const certs = "bitnami/kafka/config/certs/"
	mounted := fstest.MapFS{certs + "kafka.keystore.jks": {}, certs + "kafka.truststore.jks": {}, certs + "kafka.truststore.pem": {},
		certs + "kafka.keystore.pem": {Data: []byte("chain")}, certs + "kafka.keystore.key": {Data: []byte("key")}}
	f := func(environ string, root fstest.MapFS, want tls.ClientAuthType, keystore string) {
		t.Helper()
		got := mustLoad(t, user{environ: strings.Fields("CHRONIK_IN_IMAGE=true " + environ), root: root}).Listeners[0].TLS
		if key := got.Identity.Key; got.ClientAuth != want || key.File+key.Text+key.StorePassword != keystore {
			t.Errorf("%s: %+v", environ, got)
		}
	}
	const bitnamis, own = "KAFKA_CFG_LISTENERS=SSL://:9093 ", " KAFKA_SSL_KEYSTORE_LOCATION=/k"
	f(bitnamis+"KAFKA_CERTIFICATE_PASSWORD=+open", mounted, tls.RequireAndVerifyClientCert, "/"+certs+"kafka.keystore.jks+open")
	f(bitnamis+"KAFKA_TLS_TYPE=PEM KAFKA_TLS_SSL_CLIENT_AUTH=requested", mounted, tls.VerifyClientCertIfGiven, "key")
	f(bitnamis+"KAFKA_TLS_CLIENT_AUTH=none"+own, nil, tls.NoClientCert, "/k")
	f("KAFKA_LISTENERS=SSL://:9093 KAFKA_TLS_CLIENT_AUTH=required KAFKA_TLS_TRUSTSTORE_FILE=/t"+own, nil, tls.RequireAndVerifyClientCert, "/k")
	f("KAFKA_LISTENERS=SSL://:9093"+own, nil, tls.NoClientCert, "/k")
	if got := inImage(t, strings.Fields(bitnamis+own), "/x"); !strings.Contains(got, "or set KAFKA_TLS_CLIENT_AUTH=none") {
		t.Error(got)
	}
}

func TestBitnamisInitScriptsStopTheNode(t *testing.T) {
	for file, want := range map[string]string{"secure.sh": "chronik does not run it", "README": "node 1 in"} {
		if got := inImage(t, nil, "/x", "docker-entrypoint-initdb.d/"+file+"="); !strings.Contains(got, want) {
			t.Errorf("%s: %s", file, got)
		}
	}
}
