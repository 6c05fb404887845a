package certificate

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/vfs"
)

// lookEvery is how often files are checked while there are handshakes. It takes a few system
// calls, and is short enough for people who renew a certificate and try it.
const lookEvery = 2 * time.Second

// Options has the TLS settings of a listener.
type Options struct {
	Listener string // its name, for the log
	Identity Identity
	// ClientAuth is tls.NoClientCert, or one of the two values that verify certificates; Trust
	// has the authorities for that.
	ClientAuth tls.ClientAuthType
	Trust      Source
	// MinVersion and MaxVersion are the oldest and the newest version that are served.
	MinVersion, MaxVersion uint16
	// CipherSuites are the only suites that are served; nil leaves the choice to Go.
	CipherSuites []uint16
}

// Store has the TLS configuration of a listener, and renews it when its files change. Nothing
// runs in between: a handshake checks the files if none has for lookEvery, and uses the new
// configuration already.
//
// If the new files cannot be used, the configuration stays, with one warning for each state of
// the files. Methods may be called concurrently.
type Store struct {
	options Options
	log     *slog.Logger
	current atomic.Pointer[tls.Config]

	look struct {
		sync.Mutex
		last time.Time
		seen []stamp // state of files() when they were last read
	}
}

// Open reads the files, and fails if they cannot be used.
func Open(o Options, log *slog.Logger) (*Store, error) {
	if err := o.narrowVersions(log); err != nil {
		return nil, fmt.Errorf("listener %s: %w", o.Listener, err)
	}
	s := &Store{options: o, log: log}
	s.look.last, s.look.seen = time.Now(), s.stamps()
	config, err := o.load()
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", o.Listener, err)
	}
	s.current.Store(config)
	return s, nil
}

// Config returns the configuration that the listener's connections begin with.
func (s *Store) Config() *tls.Config {
	return &tls.Config{
		MinVersion:         s.options.MinVersion,
		ClientAuth:         s.options.ClientAuth,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.Current(), nil },
	}
}

// Current returns the configuration for a handshake that begins now. It must not be changed.
func (s *Store) Current() *tls.Config {
	s.maybeRenew()
	return s.current.Load()
}

// load makes a configuration from the files.
func (o *Options) load() (*tls.Config, error) {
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
	if o.ClientAuth != tls.NoClientCert {
		if c.ClientCAs, err = o.Trust.Authorities(); err != nil {
			return nil, err
		}
	}
	return c, nil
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
	if !s.look.TryLock() {
		return // another handshake is checking
	}
	defer s.look.Unlock()
	if now := time.Now(); now.Sub(s.look.last) >= lookEvery {
		s.look.last = now
		s.renewLocked()
	}
}

func (s *Store) renewLocked() {
	// The state is taken before the files are read: a change in between is read again.
	stamps := s.stamps()
	if slices.EqualFunc(stamps, s.look.seen, stamp.same) {
		return
	}
	s.look.seen = stamps
	config, err := s.options.load()
	if vfs.LackOf(err) != vfs.NoLack {
		s.look.seen = nil // not the files' fault: the next check reads them again
	}
	if err != nil {
		s.log.Warn("Cannot use the changed certificates, and goes on with those before", "listener", s.options.Listener, "error", err)
		return
	}
	s.current.Store(config)
	s.log.Info("Has read the changed certificates", "listener", s.options.Listener)
}
