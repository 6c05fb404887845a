package certificate

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/fips"
)

// suites13 lists Go's TLS 1.3 suites. Go cannot enable only some of them.
var suites13 = [...]uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384, tls.TLS_CHACHA20_POLY1305_SHA256}

const advice13 = "TLS 1.3 cannot be served with only some of its suites: name all of TLS_AES_128_GCM_SHA256, " +
	"TLS_AES_256_GCM_SHA384 and TLS_CHACHA20_POLY1305_SHA256"

// CipherSuites returns the suites of ssl.cipher.suites, or nil for an empty list. It skips those that Go lacks or
// considers insecure, since lists made for Java have many. That only narrows the list, and at least one must remain.
func CipherSuites(names []string) ([]uint16, error) {
	served := tls.CipherSuites()
	var ids []uint16
	for _, name := range names {
		at := slices.IndexFunc(served, func(s *tls.CipherSuite) bool { return s.Name == name })
		switch {
		case at >= 0 && isOffered(served[at].ID):
			ids = append(ids, served[at].ID)
		case at < 0 && !looksLikeSuite(name):
			return nil, fmt.Errorf("%q is not a cipher suite; use the standard names, such as TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", name)
		}
	}
	if len(names) > 0 && len(ids) == 0 {
		return nil, cmp.Or(fips.Refuse("a list without ECDHE and AES-GCM", "add such a suite, or those of TLS 1.3 with AES"),
			errors.New("none of the cipher suites is supported; add those of TLS 1.3, or some with ECDHE and AES-GCM or ChaCha20"))
	}
	return ids, nil
}

// LimitSuites keeps a client's configuration within the named cipher suites, as it does a listener.
func LimitSuites(c *tls.Config, names []string) error {
	ids, err := CipherSuites(names)
	o := Options{CipherSuites: ids, MinVersion: c.MinVersion}
	if err == nil {
		err = o.narrowVersions(slog.New(slog.DiscardHandler))
	}
	c.CipherSuites, c.MinVersion, c.MaxVersion = ids, o.MinVersion, o.MaxVersion
	return err
}

// isOffered reports whether Go offers one of its secure suites. Of these, FIPS 140-3 approves those with AES-GCM.
func isOffered(id uint16) bool {
	return !fips.Only() || strings.Contains(tls.CipherSuiteName(id), "_GCM_")
}

func looksLikeSuite(name string) bool {
	return (strings.HasPrefix(name, "TLS_") || strings.HasPrefix(name, "SSL_")) &&
		(strings.Contains(name, "_WITH_") || strings.Contains(name, "_CCM_") || strings.HasSuffix(name, "_SCSV"))
}

// narrowVersions disables a TLS version that has no suite in the list, or that would allow a suite outside it.
func (o *Options) narrowVersions(log *slog.Logger) error {
	if len(o.CipherSuites) == 0 {
		return nil
	}
	isNamed := func(id uint16) bool { return slices.Contains(o.CipherSuites, id) }
	enabled13 := o.MaxVersion == 0 || o.MaxVersion >= tls.VersionTLS13
	serves13 := enabled13 && !slices.ContainsFunc(suites13[:], func(id uint16) bool { return isOffered(id) && !isNamed(id) })
	serves12 := o.MinVersion <= tls.VersionTLS12 &&
		slices.ContainsFunc(o.CipherSuites, func(id uint16) bool { return !slices.Contains(suites13[:], id) })
	switch {
	case !serves12 && !enabled13:
		return errors.New("ssl.cipher.suites has no suite of TLS 1.2, and ssl.enabled.protocols no other version; add one to either")
	case !serves12 && !serves13:
		return errors.New("ssl.cipher.suites leaves no version of TLS to serve; " + advice13)
	case !serves12:
		o.MinVersion = tls.VersionTLS13
	case !serves13:
		o.MaxVersion = tls.VersionTLS12
		if enabled13 && slices.ContainsFunc(suites13[:], isNamed) {
			log.Warn("TLS 1.3 is disabled, to stay within ssl.cipher.suites", "listener", o.Listener, "advice", advice13)
		}
	}
	return nil
}
