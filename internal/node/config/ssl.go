package config

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/security/certificate"
)

const clientAuthSetting = "ssl.client.auth"

// tlsOptions returns a listener's TLS options. The stores are only named here; the broker reads them.
func (s listenerSettings) tlsOptions(protocol server.Protocol) (*certificate.Options, error) {
	o := &certificate.Options{Listener: s.listener}
	var err error
	if o.Identity, err = s.identity(); err != nil {
		return nil, err
	}
	if v, name, ok := s.get("ssl.cipher.suites"); ok {
		if o.CipherSuites, err = certificate.CipherSuites(settings.SplitList(v.Text)); err != nil {
			return nil, settingError(v, name, err)
		}
	}
	if o.MinVersion, o.MaxVersion, err = s.versions(); err != nil {
		return nil, err
	}
	switch s.clientAuth(protocol) {
	case "required":
		o.ClientAuth = tls.RequireAndVerifyClientCert
	case "requested":
		o.ClientAuth = tls.VerifyClientCertIfGiven
	default:
		return o, nil
	}
	o.Trust, err = s.trust()
	return o, err
}

// clientAuth returns ssl.client.auth. With SASL only the listener's own value applies (KIP-684), since the general one
// is meant for SSL listeners.
func (s listenerSettings) clientAuth(protocol server.Protocol) string {
	own := s.own(clientAuthSetting)
	if !protocol.HasSASL() || s.given.hasAny(own) {
		return s.text(clientAuthSetting)
	}
	if v, _ := s.given.get(clientAuthSetting); s.given.text(clientAuthSetting) == "required" { // see also unaskedCertificates
		s.warn("%s: %s does not apply to listener %s, which speaks %s, as in Kafka: "+
			"its clients show no certificate; set %s to required or none",
			v.Origin, clientAuthSetting, s.listener, protocol, own)
	}
	return "none"
}

// mappingRules returns the parsed ssl.principal.mapping.rules, or nil if the user is the whole subject.
func (s listenerSettings) mappingRules() (*certificate.MappingRules, error) {
	v, name, ok := s.get("ssl.principal.mapping.rules")
	if !ok || s.given.text(name) == "DEFAULT" {
		return nil, nil
	}
	rules, err := certificate.ParseMappingRules(s.given.text(name))
	if err != nil {
		return nil, settingError(v, name, err)
	}
	return rules, nil
}

// identity returns the keystore's certificate chain and key.
func (s listenerSettings) identity() (certificate.Identity, error) {
	identity, err := s.keyAndChain()
	if err != nil {
		return identity, err
	}
	s.addSecretFile(identity.Key.Setting, identity.Key.File)
	identity.Password, err = s.password("ssl.key.password")
	return identity, err
}

// password returns a password as a text Source, or the zero Source if it is not set.
func (s listenerSettings) password(setting string) (certificate.Source, error) {
	v, name, ok := s.get(setting)
	if !ok {
		return certificate.Source{}, nil
	}
	if v.InFile {
		text, err := readText(v.Text, plaintext.Decode)
		if errors.As(err, new(*plaintext.LineError)) {
			return certificate.Source{}, fmt.Errorf("%s: %w", v.Origin, err)
		} else if err != nil { // err contains the file name, where people often write the password itself
			return certificate.Source{}, fmt.Errorf("%s names no file in %s that can be read; name one that has the password, or set %s",
				v.Origin, kafkaSecrets, name)
		}
		if isSecret(name, string(text)) {
			s.addSecretFile(v.Origin, v.Text)
		}
		v.Text = string(text)
	}
	return certificate.Source{Setting: name, Text: strings.TrimSpace(v.Text)}, nil
}

func (s listenerSettings) keyAndChain() (certificate.Identity, error) {
	file, fileName, hasFile := s.get("ssl.keystore.location")
	chain, chainName, hasChain := s.get("ssl.keystore.certificate.chain")
	key, keyName, hasKey := s.get("ssl.keystore.key")
	switch {
	case hasFile && (hasChain || hasKey):
		return certificate.Identity{}, fmt.Errorf("%s: %s and the texts %s and %s both set the certificate; leave one of them out",
			file.Origin, fileName, chainName, keyName)
	case hasFile:
		source, err := s.store("ssl.keystore")
		return identityIn(source), err
	case hasChain && hasKey:
		return certificate.Identity{
			Chain: certificate.Source{Setting: chainName, Text: strings.TrimSpace(chain.Text)},
			Key:   certificate.Source{Setting: keyName, Text: strings.TrimSpace(key.Text)},
		}, s.checkType("ssl.keystore.type")
	case hasChain:
		return certificate.Identity{}, fmt.Errorf("%s: %s is given without its private key; set ssl.keystore.key", chain.Origin, chainName)
	case hasKey:
		return certificate.Identity{}, fmt.Errorf("%s: %s is given without its certificate; set ssl.keystore.certificate.chain",
			key.Origin, keyName)
	}
	return certificate.Identity{}, fmt.Errorf("it speaks SSL and has no certificate; set ssl.keystore.location to a file (PEM, " +
		"JKS or PKCS#12) with the certificate chain and its private key")
}

// trust returns the truststore of a listener that asks for client certificates. It is required: Kafka falls back on
// Java's default truststore, which accepts anybody with a web server certificate.
func (s listenerSettings) trust() (certificate.Source, error) {
	file, fileName, hasFile := s.get("ssl.truststore.location")
	text, textName, hasText := s.get("ssl.truststore.certificates")
	switch {
	case hasFile && hasText:
		return certificate.Source{}, fmt.Errorf("%s: %s and %s both set the truststore; leave one of them out",
			file.Origin, fileName, textName)
	case hasFile:
		return s.store("ssl.truststore")
	case hasText:
		return certificate.Source{Setting: textName, Text: strings.TrimSpace(text.Text)}, s.checkType("ssl.truststore.type")
	}
	return certificate.Source{}, fmt.Errorf("ssl.client.auth is %s, and no truststore is set; set ssl.truststore.location to a file "+
		"(PEM, JKS or PKCS#12) with the authorities that sign those of clients",
		s.text("ssl.client.auth"))
}

// store returns the file of ssl.keystore or ssl.truststore. Its format is detected from its content, as in Java, whose
// type JKS also reads PKCS#12.
func (s listenerSettings) store(store string) (certificate.Source, error) {
	switch format := s.text(store + ".type"); strings.ToUpper(format) {
	case "PEM", "JKS", "PKCS12":
	default:
		v, name, _ := s.get(store + ".type")
		return certificate.Source{}, fmt.Errorf("%s: %s is %s, and only PEM, JKS and PKCS12 are supported; "+
			"convert the store with `keytool -importkeystore -deststoretype PKCS12`",
			v.Origin, name, format)
	}
	file, name, _ := s.get(store + ".location")
	password, err := s.password(store + ".password")
	return certificate.Source{Setting: name, File: strings.TrimSpace(file.Text), StorePassword: password.Text}, err
}

// checkType checks the store type of certificates that are given as text, which must be PEM.
func (s listenerSettings) checkType(setting string) error {
	v, name, ok := s.get(setting)
	if !ok || strings.EqualFold(strings.TrimSpace(v.Text), "PEM") {
		return nil
	}
	return fmt.Errorf("%s: %s is %s, and the certificates are given as text, which is PEM; set %s=PEM",
		v.Origin, name, strings.TrimSpace(v.Text), name)
}

// versions returns the lowest and highest enabled TLS versions. Older versions, which Kafka's documentation lists, are
// ignored, as Java does too.
func (s listenerSettings) versions() (low, high uint16, err error) {
	const setting = "ssl.enabled.protocols"
	for _, word := range settings.SplitList(s.text(setting)) {
		version, ok := map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}[word]
		if !ok {
			continue
		}
		if low == 0 || version < low {
			low = version
		}
		high = max(high, version)
	}
	if low == 0 {
		v, name, _ := s.get(setting)
		return 0, 0, fmt.Errorf("%s: %s names %q, and only TLSv1.2 and TLSv1.3 are supported; add one of them, or leave it out",
			v.Origin, name, strings.TrimSpace(v.Text))
	}
	return low, high, nil
}
