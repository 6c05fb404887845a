package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// checkInterval is how often the files are checked while there are handshakes. A check takes a few system calls, and
// the interval is short enough for somebody who renews a certificate and tries it.
const checkInterval = 2 * time.Second

// Options has the TLS settings of a listener.
type Options struct {
	Listener string // its name, for the log
	Identity Identity
	// ClientAuth is tls.NoClientCert, or one of the two values that verify certificates against the CAs in Trust.
	ClientAuth tls.ClientAuthType
	Trust      Source
	// MinVersion and MaxVersion are the oldest and the newest TLS version to accept.
	MinVersion, MaxVersion uint16
	// CipherSuites lists the only suites to accept; nil leaves the choice to Go.
	CipherSuites []uint16
	// Reloaded, if not nil, is called when changed files have come into use. It must not block.
	Reloaded func()
}

// Store holds a listener's TLS configuration, and reloads it when its files change. It has no background work: a
// handshake checks the files if none has for checkInterval, and already uses the new configuration.
//
// If the new files are unusable, the old configuration stays, with one warning for each state of the files. Methods
// may be called concurrently.
type Store struct {
	options Options // guarded by check
	log     *slog.Logger
	current atomic.Pointer[loaded]

	check struct {
		sync.Mutex
		last time.Time
		seen []stamp // the state of the files when they were last read
	}
}

// loaded is what the files had at one time. It is immutable.
type loaded struct {
	config *tls.Config
	trust  Trust // what config.ClientCAs is made of
}

// Open reads the files, and fails if they cannot be used.
func Open(o Options, log *slog.Logger) (*Store, error) {
	if err := o.narrowVersions(log); err != nil {
		return nil, fmt.Errorf("listener %s: %w", o.Listener, err)
	}
	s := &Store{options: o, log: log}
	s.check.last, s.check.seen = time.Now(), s.stamps()
	config, err := o.load(log)
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", o.Listener, err)
	}
	s.current.Store(config)
	return s, nil
}

// Unopened returns a Store without certificates. Replace must be called before the first handshake.
func Unopened(o Options, log *slog.Logger) *Store {
	s := &Store{options: o, log: log}
	s.check.seen = s.stamps()
	s.current.Store(&loaded{config: &tls.Config{Certificates: make([]tls.Certificate, 1)}})
	return s
}

// Replace makes later handshakes use the options and certificates of next, which must not be used afterwards.
func (s *Store) Replace(next *Store) {
	s.check.Lock()
	defer s.check.Unlock()
	next.options.Reloaded = s.options.Reloaded
	s.options, s.check.last, s.check.seen = next.options, next.check.last, next.check.seen
	s.current.Store(next.current.Load())
	if s.options.Reloaded != nil {
		s.options.Reloaded()
	}
}

// Config returns the configuration that the listener's connections begin with.
func (s *Store) Config() *tls.Config {
	s.check.Lock()
	defer s.check.Unlock()
	return &tls.Config{
		MinVersion:         s.options.MinVersion,
		ClientAuth:         s.options.ClientAuth,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.Current(), nil },
	}
}

// Current returns the configuration for a handshake that begins now. It must not be changed.
func (s *Store) Current() *tls.Config {
	s.maybeRenew()
	return s.current.Load().config
}

// Certificates returns the chain that a handshake would present now, and the CAs that it would trust.
func (s *Store) Certificates() (chain, trusted []*x509.Certificate) {
	s.maybeRenew()
	now := s.current.Load()
	for _, der := range now.config.Certificates[0].Certificate {
		if c, err := x509.ParseCertificate(der); err == nil { // other clients than Go's may accept it
			chain = append(chain, c)
		}
	}
	return chain, now.trust.Certificates
}

// load makes a configuration from the files.
func (o *Options) load(log *slog.Logger) (*loaded, error) {
	identity, err := o.Identity.Load()
	if err != nil {
		return nil, err
	}
	c := &tls.Config{
		Certificates: []tls.Certificate{identity},
		ClientAuth:   o.ClientAuth,
		MinVersion:   o.MinVersion, MaxVersion: o.MaxVersion,
		CipherSuites: o.CipherSuites,
		// A resumed session would rely on a certificate that was verified against earlier
		// authorities. Kafka's clients keep their connections, so there is little to save.
		SessionTicketsDisabled: true,
	}
	if o.ClientAuth == tls.NoClientCert {
		return &loaded{config: c}, nil
	}
	trust, err := o.Trust.Trust()
	if err != nil {
		return nil, err
	}
	trust.LogDropped(log)
	c.ClientCAs = trust.Pool()
	return &loaded{c, trust}, nil
}

func (s *Store) stamps() []stamp {
	all := []stamp{s.options.Identity.Chain.stamp(), s.options.Identity.Key.stamp()}
	if s.options.ClientAuth != tls.NoClientCert {
		all = append(all, s.options.Trust.stamp())
	}
	return all
}

// maybeRenew reads the files again if they have changed.
func (s *Store) maybeRenew() {
	if !s.check.TryLock() {
		return // another handshake is checking
	}
	defer s.check.Unlock()
	if now := time.Now(); now.Sub(s.check.last) >= checkInterval {
		s.check.last = now
		s.renewLocked()
	}
}

func (s *Store) renewLocked() {
	// The stamps are taken before the files are read, so a change in between causes another reload.
	stamps := s.stamps()
	if slices.EqualFunc(stamps, s.check.seen, stamp.same) {
		return
	}
	s.check.seen = stamps
	config, err := s.options.load(s.log)
	if vfs.ShortageOf(err) != vfs.NoShortage {
		s.check.seen = nil // out of resources, not the files' fault: the next check retries
	}
	if err != nil {
		s.log.Warn("Cannot use the changed certificates; the previous ones stay in use", "listener", s.options.Listener, "error", err)
		return
	}
	s.current.Store(config)
	s.log.Info("Reloaded the changed certificates", "listener", s.options.Listener)
	if s.options.Reloaded != nil {
		s.options.Reloaded()
	}
}
