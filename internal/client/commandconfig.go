package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/platform/properties"
	"github.com/chronik/chronik/internal/security/certificate"
)

// The Kafka client settings for TLS. Settings other than ssl.* and sasl.* are ignored, so that a producer's file works.
const (
	protocol           = "security.protocol"
	hostnameAlgorithm  = "ssl.endpoint.identification.algorithm"
	keyPassword        = "ssl.key.password"
	keystoreFile       = "ssl.keystore.location"
	keystoreChain      = "ssl.keystore.certificate.chain"
	keystoreKey        = "ssl.keystore.key"
	keystorePassword   = "ssl.keystore.password"
	truststoreFile     = "ssl.truststore.location"
	truststoreText     = "ssl.truststore.certificates"
	truststorePassword = "ssl.truststore.password"
)

// fileBytesMax bounds a settings or token file, so that naming a log file by mistake fails at once.
const fileBytesMax = 1 << 20

// settings are Kafka client settings, by name.
type settings map[string]string

// get returns a trimmed value, or "" if it is not set.
func (s settings) get(name string) string { return strings.TrimSpace(s[name]) }

// ReadCommandConfig reads a client.properties file, as Kafka's tools do for --command-config, and the keystores that it
// names. The returned options have the file's servers, if any.
func ReadCommandConfig(path string) (Options, error) {
	s, err := ReadSettings(path)
	if err != nil {
		return Options{}, err
	}
	o, err := OptionsOf(s)
	if err != nil {
		return Options{}, fmt.Errorf("%s: %w", path, err)
	}
	o.Servers = ServersOf(s)
	return o, nil
}

// OptionsOf is like ReadCommandConfig, for settings that have already been read.
func OptionsOf(values map[string]string) (Options, error) {
	return settings(values).inJavasNames().options()
}

// TLSOf returns the TLS configuration that the ssl.* settings describe, whatever security.protocol says.
func TLSOf(values map[string]string) (*tls.Config, error) {
	c, _, err := settings(values).inJavasNames().tlsConfig()
	return c, err
}

// ReadSettings reads a Java properties file, or kcat's configuration file.
func ReadSettings(path string) (map[string]string, error) {
	text, err := readFile(path, plaintext.DecodeProperties)
	if err != nil {
		if e, ok := errors.AsType[*fs.PathError](err); ok {
			err = e.Err
		}
		return nil, fmt.Errorf("%s cannot be read: %w", path, err)
	}
	s := settings{}
	all, err := properties.Parse(s.cutKcatLines(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, p := range all {
		s[p.Name] = p.Value
	}
	if err := s.fillPlaceholders(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// readFile reads a text file.
func readFile(path string, decode func([]byte) ([]byte, error)) ([]byte, error) {
	text, err := bounded.ReadFile(path, fileBytesMax)
	if errors.Is(err, bounded.ErrTooLarge) {
		err = fmt.Errorf("it is %w; is it the right one?", err)
	}
	if err != nil {
		return nil, err
	}
	return decode(text)
}

func (s settings) options() (o Options, err error) {
	name := strings.ToUpper(cmp.Or(s.get(protocol), "PLAINTEXT"))
	transport, logsIn := strings.CutPrefix(name, "SASL_")
	switch transport {
	case "PLAINTEXT":
		err = s.refuseUnusedSecurity()
	case "SSL":
		o.TLS, o.Dropped, err = s.tlsConfig()
	default:
		err = fmt.Errorf("%s is %s; write PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol, name)
	}
	if err == nil && logsIn {
		o.SASL, err = s.login()
	}
	return o, err
}

// tlsConfig builds the client's TLS configuration. Without a truststore it trusts the system's CAs, as Java trusts its own.
func (s settings) tlsConfig() (_ *tls.Config, dropped []error, _ error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if err := s.limitTLS(c); err != nil {
		return nil, nil, err
	}
	identity, err := s.identity()
	if err != nil {
		return nil, nil, err
	}
	identity.Password = certificate.Source{Setting: keyPassword, Text: s[keyPassword]}
	if identity.Chain.Given() {
		pair, err := identity.Load()
		if err != nil {
			return nil, nil, err
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if s.get(truststoreFile) != "" && s.get(truststoreText) != "" {
		return nil, nil, fmt.Errorf("%s and %s both name the trusted CAs; leave one of them out", truststoreFile, truststoreText)
	}
	if trust := s.truststore(); trust.Given() {
		trusted, err := trust.Trust()
		if err != nil {
			return nil, nil, err
		}
		c.RootCAs, dropped = trusted.Pool(), trusted.Dropped
	}
	return c, dropped, s.configureHostnameCheck(c)
}

// truststore returns the source of the trusted CAs, which is empty if they are the system's.
func (s settings) truststore() certificate.Source {
	if file := s.get(truststoreFile); file != "" {
		return certificate.Source{Setting: truststoreFile, File: file, StorePassword: s.get(truststorePassword)}
	}
	if file := s.get(kcatCAFile); file != "" && s.get(truststoreText) == "" && !meansSystemCAs(file) {
		return certificate.Source{Setting: kcatCAFile, File: file}
	}
	return certificate.Source{Setting: truststoreText, Text: s.get(truststoreText)}
}

// identity returns the source of the client's certificate and key, which is empty if there is none.
func (s settings) identity() (certificate.Identity, error) {
	file, chain, key := s.get(keystoreFile), s.get(keystoreChain), s.get(keystoreKey)
	switch {
	case file+chain+key == "" && s.get(kcatCertificateFile) != "":
		return certificate.Identity{
			Chain: certificate.Source{Setting: kcatCertificateFile, File: s.get(kcatCertificateFile)},
			Key:   certificate.Source{Setting: kcatKeyFile, File: cmp.Or(s.get(kcatKeyFile), s.get(kcatCertificateFile))},
		}, nil
	case file != "" && (chain != "" || key != ""):
		return certificate.Identity{}, fmt.Errorf("%s and the texts %s and %s both say what the certificate is; leave one of them out",
			keystoreFile, keystoreChain, keystoreKey)
	case (chain == "") != (key == ""):
		return certificate.Identity{}, fmt.Errorf("%s and %s are given together, or none of them", keystoreChain, keystoreKey)
	case file != "":
		source := certificate.Source{Setting: keystoreFile, File: file, StorePassword: s.get(keystorePassword)}
		return certificate.Identity{Chain: source, Key: source}, nil
	}
	return certificate.Identity{
		Chain: certificate.Source{Setting: keystoreChain, Text: chain},
		Key:   certificate.Source{Setting: keystoreKey, Text: key},
	}, nil
}

// configureHostnameCheck applies ssl.endpoint.identification.algorithm. As in Kafka's clients, an empty value turns
// hostname verification off, but the certificate chain is still verified.
func (s settings) configureHostnameCheck(c *tls.Config) error {
	algorithm, given := s[hostnameAlgorithm]
	switch algorithm = strings.TrimSpace(algorithm); {
	case !given || strings.EqualFold(algorithm, "https"):
	case algorithm == "" || algorithm == "none": // none is kcat's word
		c.InsecureSkipVerify = true // skips only Go's built-in check, which includes the hostname
		c.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(c.RootCAs, state) }
	default:
		return fmt.Errorf("%s is %s; write https, or nothing to turn hostname verification off", hostnameAlgorithm, algorithm)
	}
	return nil
}

// verifyChain verifies the server's certificate chain, but not its hostname.
func verifyChain(roots *x509.CertPool, state tls.ConnectionState) error {
	intermediates := x509.NewCertPool()
	for _, c := range state.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}
