package broker

import (
	"context"
	"log/slog"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/security/certificate"
)

// expiryLogInterval is how often the log repeats that a certificate expires.
const expiryLogInterval = 24 * time.Hour

// certificates has the stores of all ports that speak TLS. They are opened before the node starts any component.
type certificates struct {
	logger    *slog.Logger
	ports     []securedPort
	listeners map[string]listenerStore // by listener name
	reloaded  chan struct{}            // capacity 1
}

type securedPort struct {
	use   string // such as "listener SSL"
	store *certificate.Store
}

type listenerStore struct {
	store   *certificate.Store
	failure error // why it did not open at the start
}

func newCertificates(logger *slog.Logger) *certificates {
	return &certificates{logger: logger, listeners: make(map[string]listenerStore), reloaded: make(chan struct{}, 1)}
}

// open opens the store of a port.
func (c *certificates) open(use string, o certificate.Options) (*certificate.Store, error) {
	o.Reloaded = c.noteReload
	store, err := certificate.Open(o, c.logger)
	if err == nil {
		c.ports = append(c.ports, securedPort{use, store})
	}
	return store, err
}

func (c *certificates) noteReload() {
	select {
	case c.reloaded <- struct{}{}:
	default:
	}
}

// openListener opens the store of a listener. With an error, it returns an empty store.
func (c *certificates) openListener(o certificate.Options) (*certificate.Store, error) {
	use := "listener " + o.Listener
	store, err := c.open(use, o)
	if err != nil {
		o.Reloaded = c.noteReload
		store = certificate.Unopened(o, c.logger)
		c.ports = append(c.ports, securedPort{use, store})
	}
	c.listeners[o.Listener] = listenerStore{store, err}
	return store, err
}

// unopened returns why a listener still has no certificate, or nil.
func (c *certificates) unopened() error {
	for _, l := range c.listeners {
		if chain, _ := l.store.Certificates(); len(chain) == 0 {
			return l.failure
		}
	}
	return nil
}

// inUse returns the certificates that the ports present and trust now.
func (c *certificates) inUse() (all []host.Certificate) {
	for _, p := range c.ports {
		chain, trusted := p.store.Certificates()
		all = append(all, host.InUse(p.use, chain, trusted, time.Now())...)
	}
	return all
}

// warnOfExpiry logs each certificate that is not valid or expires soon: when its validity changes, and daily.
func (c *certificates) warnOfExpiry(ctx context.Context) error {
	type warning struct {
		host.Certificate
		validity host.Validity
	}
	var repeatAt map[warning]time.Time
	for {
		now, due := time.Now(), make(map[warning]time.Time)
		wait := expiryLogInterval // at most, since the clock may be set
		for _, cert := range c.inUse() {
			validity, until := cert.ValidityAt(now)
			if !until.IsZero() {
				wait = min(wait, until.Sub(now))
			}
			if validity == host.Valid {
				continue
			}
			w := warning{cert, validity}
			due[w] = repeatAt[w]
			if !now.Before(due[w]) {
				due[w] = now.Add(expiryLogInterval)
				c.warn(&cert, validity)
			}
			wait = min(wait, due[w].Sub(now))
		}
		repeatAt = due
		select {
		case <-time.After(wait):
		case <-c.reloaded:
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *certificates) warn(cert *host.Certificate, v host.Validity) {
	if v >= host.Expired && !cert.Optional {
		c.logger.Error("A certificate is not valid, so TLS handshakes fail", "reason", cert.Explain(v), "advice", cert.Remedy())
	} else {
		c.logger.Warn("A certificate needs renewal", "reason", cert.Explain(v), "advice", cert.Remedy())
	}
}
