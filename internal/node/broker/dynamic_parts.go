package broker

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/security/certificate"
)

// newDynamic returns the parts of the node that follow dynamic settings. A listener's TLS and SASL are separate parts,
// so that a missing keystore does not bring back old passwords.
func (b *Broker) newDynamic() *dynamic {
	d := &dynamic{config: b.config, logger: b.logger, image: b.quorum.Image, await: b.quorum.Await, parts: []*part{
		{name: "connection limits", of: config.Dynamic.OfAdmission, prepare: b.prepareAdmission},
		{name: "log cleaner", of: config.Dynamic.OfCleaner, prepare: b.prepareCleaner},
	}}
	for i := range b.config.Listeners {
		l := &b.config.Listeners[i]
		if l.TLS != nil {
			d.parts = append(d.parts, &part{
				name:    "TLS of listener " + l.Name,
				of:      func(all config.Dynamic) config.Dynamic { return all.OfTLS(l.Name) },
				prepare: func(own config.Dynamic) (replacement, error) { return b.prepareTLS(l, own) },
			})
		}
		if l.SASL != nil {
			d.parts = append(d.parts, &part{
				name:    "SASL of listener " + l.Name,
				of:      func(all config.Dynamic) config.Dynamic { return all.OfSASL(l.Name) },
				prepare: func(own config.Dynamic) (replacement, error) { return b.prepareSASL(l, own) },
			})
		}
	}
	return d
}

func (b *Broker) prepareAdmission(own config.Dynamic) (replacement, error) {
	limits, err := b.config.DynamicAdmission(own)
	return replacement{apply: func() { b.server.SetAdmission(limits) }}, err
}

func (b *Broker) prepareCleaner(own config.Dynamic) (replacement, error) {
	s, err := b.config.DynamicCleaner(own)
	return replacement{apply: func() { b.partitions.Cleaner.Configure(s.CompactionBackoff, int(s.CompactionKeyMemoryMax)) }}, err
}

func (b *Broker) prepareTLS(l *config.Listener, own config.Dynamic) (replacement, error) {
	o, err := b.config.DynamicTLS(l, own)
	if err != nil {
		return replacement{}, err
	}
	next, err := certificate.Open(*o, b.logger)
	if err != nil {
		return replacement{}, cmp.Or(errors.Unwrap(err), err) // without the listener's name, which the part has
	}
	present := b.certificates.listeners[l.Name].store
	return replacement{
		admit: func() error { return l.Succession.Check(present, next, time.Now()) },
		apply: func() { present.Replace(next) },
	}, nil
}

func (b *Broker) prepareSASL(l *config.Listener, own config.Dynamic) (replacement, error) {
	c, err := b.config.DynamicSASL(l, own)
	if err != nil {
		return replacement{}, err
	}
	next, err := b.newAuthenticator(c)
	return replacement{apply: func() {
		b.authenticators[l.Name].Replace(next)
		b.server.CloseRevoked() // PLAIN may have lost users
	}}, err
}

// startDynamic applies what is stored, adds the first users, and then follows the metadata. It is called once the node
// has applied its registration, and so all that was stored before, and before any listener accepts a client.
func (b *Broker) startDynamic(ctx context.Context, running *stages) error {
	b.dynamic.Refresh(nil)
	if err := cmp.Or(b.dynamic.checkApplied(), b.certificates.unopened(), b.checkAccessInForce()); err != nil {
		return err
	}
	running.start("settings", b.dynamic.run)
	return b.addFirstUsers(ctx)
}
