package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// Inline returns the settings for TLS and SASL with the contents of the files that they name, so that they work on
// another machine. It leaves out all other settings.
func Inline(values map[string]string) (map[string]string, error) {
	s := settings(values).inJavasNames()
	o, err := s.options()
	if err != nil {
		return nil, err
	}
	inlined := settings{}
	if o.TLS != nil {
		if err := s.inlineTLS(o.TLS, inlined); err != nil {
			return nil, err
		}
	}
	if login, ok := o.SASL.(gssapiLogin); ok {
		err = login.inline(inlined)
	} else if o.SASL != nil {
		err = s.inlineLogin(inlined)
	}
	if err != nil {
		return nil, err
	}
	if len(inlined) > 0 || o.TLS != nil {
		inlined[protocol] = strings.ToUpper(s.get(protocol))
	}
	return inlined, nil
}

// InlinedOptions is OptionsOf for what Inline has returned. It reads no file, whatever the settings say.
func InlinedOptions(values map[string]string) (Options, error) {
	s := settings(values)
	options, err := s.loginOptions()
	if err != nil {
		return Options{}, err
	}
	for name := range options {
		if !isInlinedOption(name) {
			return Options{}, fmt.Errorf("%s has an option that a node does not take, since it reads no file for a client", jaasLine)
		}
	}
	for name := range s {
		known := isInlinedTLS(name) || slices.Contains(append(bearerSettings(), protocol, mechanism, jaasLine, kerberosInlined), name)
		if !known || name == tokenURL && s.tokenFile() != nil {
			return Options{}, fmt.Errorf("a node does not take %.100q, since it reads no file for a client", name)
		}
	}
	logsIn := strings.HasPrefix(strings.ToUpper(s.get(protocol)), "SASL_")
	if _, inlined := s[kerberosInlined]; logsIn && !inlined && s.mechanism() == gssapi { // it would use the node's own tickets
		return Options{}, errors.New("GSSAPI needs the keys of a keytab, since a node reads no file for a client")
	}
	return s.options()
}

// HasSecrets reports whether what Inline has returned has a password, a token or a private key.
func HasSecrets(inlined map[string]string) bool {
	for name := range inlined {
		if !slices.Contains([]string{protocol, hostnameAlgorithm, truststoreText, enabledProtocols, cipherSuites}, name) {
			return true
		}
	}
	return false
}

func bearerSettings() []string {
	return []string{tokenURL, tokenText, clientID, clientSecret, tokenScope, encodeHeader}
}

func isInlinedTLS(name string) bool {
	return slices.Contains([]string{hostnameAlgorithm, truststoreText, keystoreChain, keystoreKey, enabledProtocols, cipherSuites}, name)
}

func isInlinedOption(name string) bool {
	return isInlinedTLS(name) || strings.HasPrefix(name, "extension_") ||
		slices.Contains([]string{"username", "password", "tokenauth", "clientId", "clientSecret", "scope"}, name)
}

// tokenFile returns the token's URL if it names a file, and else nil.
func (s settings) tokenFile() *url.URL {
	if at, err := url.Parse(s.get(tokenURL)); err == nil && at.Scheme == "file" {
		return at
	}
	return nil
}

// inlineTLS writes the certificates and the key as PEM. c is what s.tlsConfig has returned.
func (s settings) inlineTLS(c *tls.Config, into settings) error {
	add := func(name, kind string, der []byte) {
		into[name] += string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	if c.InsecureSkipVerify {
		into[hostnameAlgorithm] = ""
	}
	if c.MinVersion == tls.VersionTLS13 {
		into[enabledProtocols] = "TLSv1.3"
	}
	if c.CipherSuites != nil {
		into[cipherSuites] = s.get(cipherSuites)
	}
	for _, pair := range c.Certificates {
		key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		if err != nil {
			return fmt.Errorf("the client's private key: %w", err)
		}
		add(keystoreKey, "PRIVATE KEY", key)
		for _, der := range pair.Certificate {
			add(keystoreChain, "CERTIFICATE", der)
		}
	}
	if c.RootCAs == nil {
		return nil
	}
	trusted, err := s.truststore().Trust()
	for _, ca := range trusted.Certificates {
		add(truststoreText, "CERTIFICATE", ca.Raw)
	}
	return err
}

func (s settings) inlineLogin(into settings) error {
	given, err := s.loginOptions()
	if err != nil {
		return err
	}
	options := maps.Clone(given)
	maps.DeleteFunc(options, func(name, _ string) bool { return !isInlinedOption(name) || isInlinedTLS(name) })
	into[mechanism] = strings.ToUpper(s.get(mechanism))
	switch file := s.tokenFile(); {
	case into[mechanism] != "OAUTHBEARER":
	case file != nil:
		if into[tokenText], err = readToken(file); err != nil || into[tokenText] == "" {
			return fmt.Errorf("%s has no token: %w", tokenURL, cmp.Or(err, errors.New("the file is empty")))
		}
	default:
		for _, name := range bearerSettings() {
			into[name] = s.get(name)
		}
		endpoint, _, err := given.tlsConfig()
		if err == nil {
			err = given.inlineTLS(endpoint, options)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", jaasLine, err)
		}
	}
	line, quote := "Inlined required", strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)
	for _, name := range slices.Sorted(maps.Keys(options)) {
		line += fmt.Sprintf(` "%s"="%s"`, quote.Replace(name), quote.Replace(options[name]))
	}
	into[jaasLine] = line + ";"
	return nil
}
