package config

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestEachTruststoreIsReportedOrStrict(t *testing.T) {
	const store = "../../security/certificate/testdata/stores/foreign-ca.p12"
	opened := func(prefixes ...string) (lines string) {
		for _, prefix := range prefixes {
			lines += prefix + ".location=" + store + "\n" + prefix + ".password=store-secret\n"
		}
		return lines
	}
	for setting, file := range map[string]string{
		"ssl.truststore.location":         "listeners=SSL://localhost:1\nssl.client.auth=required\n" + opened("ssl.keystore", "ssl.truststore"),
		"admin.ssl.truststore.location":   opened("admin.ssl.keystore", "admin.ssl.truststore"),
		"http.ssl.truststore.location":    "http.addr=localhost:2\n" + opened("http.ssl.keystore", "http.ssl.truststore"),
		"console.ssl.truststore.location": "http.addr=localhost:2\n" + opened("console.ssl.truststore"),
		"cluster.ssl.ca.file": "node.id=1\npeers=2@localhost:9193\ncluster.ssl.certificate.file=" + store + "\ncluster.ssl.key.file=" + store +
			"\ncluster.ssl.ca.file=" + store + "\ncluster.ssl.keystore.password=store-secret\ncluster.ssl.truststore.password=store-secret\n",
		"ssl.truststore.location in the JAAS line of OAUTHBEARER": "listeners=SASL_PLAINTEXT://localhost:1\nsasl.enabled.mechanisms=OAUTHBEARER\n" +
			"sasl.oauthbearer.jwks.endpoint.url=https://localhost:3\nsasl.oauthbearer.expected.audience=a\nsasl.oauthbearer.expected.issuer=i\n" +
			"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=" + kafkaSecurity + "oauthbearer.OAuthBearerLoginModule required " +
			`ssl.truststore.location="` + store + `" ssl.truststore.password="store-secret";` + "\n",
	} {
		for _, strict := range []string{"false", "true"} {
			c := mustLoad(t, user{file: file + "secret.files.check.enable=false\n" + certificate.StrictSetting + "=" + strict + "\n"})
			var log strings.Builder
			if err := c.Check(slog.New(slog.NewTextHandler(&log, nil))); c.Cluster == nil { // the certificate is not one for nodes
				require.NoError(t, err)
			}
			said := log.String() + strings.Join(c.Warnings, "\n")
			if reported := strings.Contains(said, setting+": ") && strings.Contains(said, "Java would not trust"); reported != (strict == "false") {
				t.Errorf("%s, strict=%s: %s", setting, strict, said)
			}
		}
	}
}
