package config

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl/oauth"
)

// Refused returns the Refusals as one error, or nil if there are none.
func (c *Config) Refused() error { return refuse(c.Refusals) }

func refuse(refusals []string) error {
	switch len(refusals) {
	case 0:
		return nil
	case 1:
		return errors.New(refusals[0])
	}
	return errors.New("the configuration asks for things that are not provided:\n  - " + strings.Join(refusals, "\n  - "))
}

// Check finds what Load accepts and a node does not: refusals, and certificates that cannot be used. It also
// verifies the certificate of the cluster port, as the other nodes will.
func (c *Config) Check(log *slog.Logger) error {
	if err := c.Refused(); err != nil {
		return err
	}
	for _, o := range c.ports() {
		if _, err := certificate.Open(o, log); err != nil {
			return err
		}
	}
	for _, l := range c.Listeners {
		if l.SASL != nil && l.SASL.OAuth != nil {
			if _, err := oauth.NewValidator(*l.SASL.OAuth, log); err != nil {
				return err
			}
		}
	}
	if c.Cluster == nil || c.Cluster.TLS == nil || c.Cluster.TLS.Stores != nil { // Load has verified Stores
		return nil
	}
	own := NodeStores{Identity: c.Cluster.TLS.Identity(), Trust: c.Cluster.TLS.Trust()}
	_, err := own.verifyOwn(hostOf(c.Cluster.Advertised))
	return err
}

// ports returns the stores of all ports that speak TLS.
func (c *Config) ports() (all []certificate.Options) {
	add := func(o *certificate.Options) {
		if o != nil {
			all = append(all, *o)
		}
	}
	add(c.Admin.TLS)
	for _, l := range c.Listeners {
		add(l.TLS)
	}
	if c.HTTP != nil {
		add(c.HTTP.TLS)
	}
	if c.Cluster != nil && c.Cluster.TLS != nil {
		all = append(all, c.Cluster.TLS.Options())
	}
	return all
}
