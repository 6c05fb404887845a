package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
)

func TestSecretsThatOthersMayReadStopASecuredNode(t *testing.T) {
	open := tempFile(t, "KafkaServer { "+plainLine+"user_a=b; };", 0o644)
	const ssl, nodes = "listeners=SSL://:1\nssl.keystore.location=",
		"node.id=1\npeers=2@localhost:2\n" + certified + "cluster.ssl.key.file="
	for _, file := range []string{"ssl.keystore.password=a\n" + ssl, "secret.files.check.enable=true\n" + ssl, byScram + nodes,
		byPlain + loginFileSetting + "=", "admin.token.file=", "admin.ssl.keystore.location="} {
		stops(t, user{file: file + open}, "chmod")
		warns(t, user{file: file + open, environ: []string{"KAFKA_SECRET_FILES_CHECK_ENABLE=false"}})
	}
	stops(t, user{file: ssl + open}, "chmod")
	stops(t, user{file: nodes + open}, "chmod")

	readable := func(text string) user { return user{args: []string{"--config", tempFile(t, text, 0o644)}} }
	stops(t, readable(byPlain+"sasl.jaas.config="+plainLine+"user_a=b;"), "chmod")
	stops(t, readable(byScram+"delegation.token.secret.key=a"), "chmod")
	stops(t, readable("delegation.token.secret.key=a"), "chmod")
	warns(t, readable(byScram+"ssl.key.password=\nssl.truststore.password=a\n"+
		"sasl.jaas.config="+kafkaSecurity+"scram.ScramLoginModule required;"))
}

func TestInTheImageAnOpenSecretStopsOnlyANodeThatAsksForTheCheck(t *testing.T) {
	file := byPlain + loginFileSetting + "=" + tempFile(t, "KafkaServer { "+plainLine+"user_a=b; };", 0o644)
	warns(t, user{file: file, environ: []string{"CHRONIK_IN_IMAGE=true"}}, "chmod")
	stops(t, user{file: file, environ: []string{"CHRONIK_IN_IMAGE=true", "KAFKA_SECRET_FILES_CHECK_ENABLE=true"}}, "chmod")
}

func TestOnlyProtectedNodesHaveSecrets(t *testing.T) {
	for file, want := range map[string]bool{ofThree: false, ofThree + certified: true, byScram: true,
		"listeners=SSL://:1\nssl.keystore.location=/k": true,
		"admin.token.file=/t":                          true, "admin.ssl.keystore.location=/k": true,
		"delegation.token.secret.key=a": true} {
		if got := mustLoad(t, user{file: file}).HasSecrets(); got != want {
			t.Errorf("%q: %t", file, got)
		}
	}
}

const canary = "zqxj"

// hidesCanary fails if the canary appears in anything that is shown to an operator or a client.
func hidesCanary(t *testing.T, u user) {
	t.Helper()
	c, err := u.load(t)
	shown := fmt.Sprint(err)
	if err == nil {
		shown = fmt.Sprintf("%+v", c) // Static, of which DescribeConfigs is made, is in it
	}
	if strings.Contains(strings.ToLower(shown), canary) {
		t.Errorf("%+v tells %s", u, shown)
	}
}

func TestNoSecretIsShownHoweverItIsGiven(t *testing.T) {
	secured := tempFile(t, ofThree+byPlain+"listener.security.protocol.map=SASL_PLAINTEXT:SASL_SSL\nssl.keystore.location=/k\n", 0o600)
	for _, d := range append(settings.Broker(), settings.Process()...) {
		if d.Type != settings.Password {
			continue
		}
		if !d.Sensitive {
			t.Errorf("%s is shown to clients", d.Name)
		}
		for _, name := range []string{d.Name, d.Name + "s", ofListener + d.Name, ofListener + "plain." + d.Name,
			"listener.name.PLAINTEXT." + d.Name} {
			hidesCanary(t, user{file: name + "=" + canary})
			hidesCanary(t, user{args: []string{"--config", secured}, environ: []string{Variable(name) + "=" + canary}})
			for _, form := range []string{"%s=%s", "%s:%s", "%s %s=="} {
				hidesCanary(t, user{args: []string{"-o", fmt.Sprintf(form, name, canary)}})
			}
		}
	}
}

func TestNoSecretOfABrokenFileIsShown(t *testing.T) {
	for _, options := range []string{`user_a="%s`, `user_a="%s"`, `user_a "%s";`, `user_a=b %s;`, `user_a=b;%s required;`,
		`user_a="b"%s";`, "\n user_a=\"%s\";"} {
		line := plainLine + fmt.Sprintf(options, canary)
		hidesCanary(t, user{file: byPlain + "sasl.jaas.config=" + line})
		hidesCanary(t, user{file: byPlain + loginFileSetting + "=" + tempFile(t, "KafkaServer { "+line+" };", 0o600)})
	}
	for _, file := range []string{
		`ssl.key.password=a\u%s`,
		"ssl.key.password=\n%s.1",
		"ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMII%[1]s\n%[1]s==\n-----END PRIVATE KEY-----",
		"num.partitions=1\\\nssl.key.password=%s",
		byScram + "broker.rack=a \\\nssl.key.password=%s",
		byScram + authorized + "super.users=User:a;\\\nssl.key.password=%s",
		"sasl.oauthbearer.jwks.endpoint.url=https://a:%s@id.example/keys",
		byTokens + "sasl.oauthbearer.jwks.endpoint.url=https://a:%s/@id.example/keys",
		"sasl.oauthbearer.client.credentials.client.secret=%s",
	} {
		hidesCanary(t, user{file: fmt.Sprintf(file, canary)})
	}
	hidesCanary(t, user{args: []string{"-o", canary}})
	hidesCanary(t, user{file: "listeners=SSL://:1\nssl.keystore.location=/k",
		environ: []string{"KAFKA_SSL_KEYSTORE_CREDENTIALS=" + canary}})
}
