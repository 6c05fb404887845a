package security

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/certs"
)

// changesAtRunTime has kafka-configs give every node a new keystore with a new password, and a user of PLAIN another password.
func (g *securedCluster) changesAtRunTime(c *harness.Check) {
	const prefix, newPassword = "listener.name.sasl_ssl.", "renewed-" + certs.StorePassword
	for _, args := range []string{
		"-genkeypair -keyalg EC -validity 2 -keystore all.p12 -alias renewed -dname CN=localhost,OU=Billing,O=Interop -signer ca " +
			"-ext san=dns:localhost,dns:renewed.example -storepass " + certs.StorePassword,
		"-importkeystore -srckeystore all.p12 -srcalias renewed -srcstorepass " + certs.StorePassword +
			" -destkeystore renewed.p12 -deststoretype PKCS12 -deststorepass " + newPassword + " -destkeypass " + newPassword,
	} {
		c.Exec(command.Line{Name: "keytool " + args, Dir: g.Dir, Args: strings.Fields("keytool -J-XX:+UseSerialGC " + args)})
	}
	keystore := filepath.Join(g.Dir, "renewed.p12")
	c.NoError(os.Chmod(keystore, 0o600))
	before := loginOf("plain", byPlain)
	after := before.withWrongPassword()
	changes := c.WriteSettings(filepath.Join(g.Dir, "changes.properties"), []string{
		prefix + "ssl.keystore.type=PKCS12", prefix + "ssl.keystore.location=" + keystore,
		prefix + "ssl.keystore.password=" + newPassword, prefix + "ssl.key.password=" + newPassword,
		fmt.Sprintf("%splain.sasl.jaas.config=%s required user_admin=%q user_plain=%q;", prefix, plainModule, passwordOf("admin"), after.Password),
	})
	g.admin(c, "configs --alter --broker 1 --add-config "+prefix+"ssl.keystore.location="+keystore).Fails(`does not open with`)

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.ReadFile(filepath.Join(g.Dir, "ca.pem"))))
	renewed := tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: "renewed.example"}}
	for i, addr := range g.listeners["SASL_SSL"] {
		g.admin(c, fmt.Sprint("configs --alter --add-config-file ", changes, " --broker ", i+1)).Succeeds(`^Completed updating`)
		conn, err := renewed.DialContext(c.Ctx, "tcp", addr)
		c.NoError(err)
		conn.Close()
	}
	lacksSecrets(c, g.admin(c, "configs --describe --broker 1").Succeeds(`sasl_ssl\.ssl\.keystore\.password=null sensitive=true`,
		`DYNAMIC_BROKER_CONFIG:listener\.name\.sasl_ssl\.ssl\.keystore\.location=\S+renewed\.p12, STATIC_BROKER_CONFIG:ssl\.keystore\.location`))
	g.byJava(c, g.task(after, "produce", after.User)).Succeeds()
	g.byJava(c, g.task(before, "produce", before.User)).Fails(`SaslAuthenticationException`)
}
