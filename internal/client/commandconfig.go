package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/chronik/chronik/internal/certificate"
	"github.com/chronik/chronik/internal/properties"
)

// The settings that say how a cluster is reached. All others of Kafka's clients do nothing
// here, and are passed over: a file for producers has many.
const (
	protocol           = "security.protocol"
	names              = "ssl.endpoint.identification.algorithm"
	keyPassword        = "ssl.key.password"
	keystoreFile       = "ssl.keystore.location"
	keystoreChain      = "ssl.keystore.certificate.chain"
	keystoreKey        = "ssl.keystore.key"
	keystorePassword   = "ssl.keystore.password"
	truststoreFile     = "ssl.truststore.location"
	truststoreText     = "ssl.truststore.certificates"
	truststorePassword = "ssl.truststore.password"
)

// fileBytesMax bounds a file: whoever names a log by mistake should hear so at once.
const fileBytesMax = 1 << 20

// settings are what a file says, by name.
type settings map[string]string

// get is a value, or nothing where there is none.
func (s settings) get(name string) string { return strings.TrimSpace(s[name]) }

// ReadCommandConfig reads a file such as Kafka's tools take with --command-config, and the
// stores that it names. The options have no servers.
func ReadCommandConfig(path string) (Options, error) {
	s, err := ReadSettings(path)
	if err != nil {
		return Options{}, err
	}
	o, err := OptionsOf(s)
	if err != nil {
		return Options{}, fmt.Errorf("%s: %w", path, err)
	}
	return o, nil
}

// OptionsOf is ReadCommandConfig for settings that have been read.
func OptionsOf(values map[string]string) (Options, error) { return settings(values).options() }

// TLSOf is the TLS that the ssl.* settings describe, whatever security.protocol says.
func TLSOf(values map[string]string) (*tls.Config, error) { return settings(values).secured() }

// ReadSettings reads a file of Java's properties.
func ReadSettings(path string) (map[string]string, error) {
	text, err := readFile(path)
	if err != nil {
		if e, ok := errors.AsType[*fs.PathError](err); ok {
			err = e.Err
		}
		return nil, fmt.Errorf("%s cannot be read: %w", path, err)
	}
	all, err := properties.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	s := make(map[string]string, len(all))
	for _, p := range all {
		s[p.Name] = p.Value
	}
	return s, nil
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	text, err := io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	if err == nil && len(text) > fileBytesMax {
		err = fmt.Errorf("it is larger than %d bytes; is it the right one?", fileBytesMax)
	}
	return text, err
}

func (s settings) options() (o Options, err error) {
	name := strings.ToUpper(cmp.Or(s.get(protocol), "PLAINTEXT"))
	transport, logsIn := strings.CutPrefix(name, "SASL_")
	switch transport {
	case "PLAINTEXT":
	case "SSL":
		o.TLS, err = s.secured()
	default:
		err = fmt.Errorf("%s is %s; write PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol, name)
	}
	if err == nil && logsIn {
		o.SASL, err = s.login()
	}
	return o, err
}

// secured is the TLS of a client. Without a truststore those count that the operating
// system believes, as in Java those that Java does.
func (s settings) secured() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	identity, err := s.identity()
	if err != nil {
		return nil, err
	}
	identity.Password = certificate.Source{Setting: keyPassword, Text: s[keyPassword]}
	if identity.Chain.Given() {
		pair, err := identity.Load()
		if err != nil {
			return nil, err
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if s.get(truststoreFile) != "" && s.get(truststoreText) != "" {
		return nil, fmt.Errorf("%s and %s both say whose certificates count; leave one of them out", truststoreFile, truststoreText)
	}
	trust := certificate.Source{Setting: truststoreText, Text: s.get(truststoreText)}
	if file := s.get(truststoreFile); file != "" {
		trust = certificate.Source{Setting: truststoreFile, File: file, StorePassword: s.get(truststorePassword)}
	}
	if trust.Given() {
		if c.RootCAs, err = trust.Authorities(); err != nil {
			return nil, err
		}
	}
	return c, s.decideNames(c)
}

// identity is the client's certificate, if it has one.
func (s settings) identity() (certificate.Identity, error) {
	file, chain, key := s.get(keystoreFile), s.get(keystoreChain), s.get(keystoreKey)
	switch {
	case file != "" && (chain != "" || key != ""):
		return certificate.Identity{}, fmt.Errorf("%s and the texts %s and %s both say what the certificate is; leave one of them out", keystoreFile, keystoreChain, keystoreKey)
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

// decideNames has the names in a broker's certificate checked, or not: an empty
// algorithm is how Kafka's clients are told to check the authority alone.
func (s settings) decideNames(c *tls.Config) error {
	algorithm, given := s[names]
	switch algorithm = strings.TrimSpace(algorithm); {
	case !given || strings.EqualFold(algorithm, "https"):
	case algorithm == "":
		c.InsecureSkipVerify = true // of Go's own check, which includes the name
		c.VerifyConnection = func(state tls.ConnectionState) error { return verifyAuthority(c.RootCAs, state) }
	default:
		return fmt.Errorf("%s is %s; write https, or nothing to check no names", names, algorithm)
	}
	return nil
}

// verifyAuthority checks everything but the name.
func verifyAuthority(roots *x509.CertPool, state tls.ConnectionState) error {
	between := x509.NewCertPool()
	for _, c := range state.PeerCertificates[1:] {
		between.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between})
	return err
}
