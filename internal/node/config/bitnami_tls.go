package config

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// addBitnamiTLS adds the stores that are mounted for Bitnami's image, their password, and that image's rule that clients show
// a certificate unless the user says otherwise.
func (l layer) addBitnamiTLS(s Surroundings, g given) error {
	format, password := s.variable(kafkaPrefix+"TLS_TYPE"), s.variable(kafkaPrefix+"CERTIFICATE_PASSWORD")
	isPEM := strings.EqualFold(format.Text, "PEM")
	files := [][2]string{{"ssl.keystore.location", "kafka.keystore.jks"}, {"ssl.truststore.location", "kafka.truststore.jks"}}
	passwords := []string{"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"}
	if isPEM {
		files = [][2]string{{"ssl.keystore.key", "kafka.keystore.key"}, {"ssl.keystore.certificate.chain", "kafka.keystore.pem"},
			{"ssl.truststore.location", "kafka.truststore.pem"}}
		passwords = passwords[:1]
	}
	for _, f := range files {
		name, file := f[0], s.bitnamiFile("certs/"+f[1])
		if file == "" || g.hasAny("ssl.keystore.location", "ssl.keystore.key") && strings.HasPrefix(name, "ssl.keystore.") ||
			g.hasAny("ssl.truststore.certificates") && strings.HasPrefix(name, "ssl.truststore.") {
			continue
		}
		v := value{Text: file, Origin: file, Rank: fromDefault}
		if !strings.HasSuffix(name, ".location") {
			text, err := fs.ReadFile(s.Root, strings.TrimPrefix(file, "/"))
			if err != nil {
				return openError(file, err)
			}
			v.Text = string(text)
		}
		l[name] = v
	}
	if password.Text != "" {
		for _, name := range passwords {
			l[name] = password
		}
	}
	if len(l) == 0 && format.Text == "" && g.values["listeners"].Origin != bitnamiPrefix+"LISTENERS" { // not written for that image
		return nil
	}
	return l.requireCertificates(merge(l, g.values))
}

// requireCertificates makes each SSL listener require client certificates, unless a setting says whether it does.
func (l layer) requireCertificates(g given) error {
	controllers := items(strings.ToUpper(g.values["controller.listener.names"].Text))
	for _, listener := range listenerNames(g) {
		has := func(name string) bool { return g.hasAny(name, settings.ListenerName(listener, name)) }
		if g.protocolOf(listener) != "SSL" || slices.Contains(controllers, listener) || has("ssl.client.auth") {
			continue
		}
		if !has("ssl.truststore.location") && !has("ssl.truststore.certificates") {
			return fmt.Errorf("in a file for Bitnami's image, listener %s requires client certificates by default, and it has no truststore: "+
				"name one in KAFKA_TLS_TRUSTSTORE_FILE, or set KAFKA_TLS_CLIENT_AUTH=none", listener)
		}
		l[settings.ListenerName(listener, "ssl.client.auth")] = value{Text: "required", Origin: "the default of KAFKA_TLS_CLIENT_AUTH"}
	}
	return nil
}
