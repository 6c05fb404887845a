package setup

import (
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/security/certificate"
)

// Renew gives every node and user a new key and a certificate from the newest CA.
func (d *Directory) Renew(days int) ([]Holder, error) {
	all, err := d.holders()
	for i := 0; err == nil && i < len(all); i++ {
		err = d.certify(&all[i], days)
	}
	return all, err
}

// AddAuthority begins a CA rotation: everybody trusts new CAs in addition to the old ones. If a rotation is in progress
// it only rewrites the files, so that an interrupted command can be repeated. It reports whether it began a rotation.
func (d *Directory) AddAuthority() (begun bool, err error) {
	if begun = len(d.state.Generations) == 1; begun {
		next, err := newGeneration()
		if err != nil {
			return false, err
		}
		d.state.Generations = slices.Insert(d.state.Generations, 0, next)
	}
	return begun, d.publish()
}

// DropAuthority ends a CA rotation: only the newest CAs stay trusted. It fails if that would lock out a node or user.
func (d *Directory) DropAuthority() error {
	all, err := d.holders()
	if err != nil {
		return err
	}
	for _, h := range all {
		if err := d.checkRenewed(h); err != nil {
			return err
		}
	}
	d.state.Generations = d.state.Generations[:1]
	return d.publish()
}

func (d *Directory) checkRenewed(h Holder) error {
	authority, err := d.authorityOf(h).parse()
	if err != nil {
		return err
	}
	file := certificate.Source{Setting: h.Name, File: h.File(KeystoreFile)}
	own, err := certificate.Identity{Chain: file, Key: file}.Load()
	if err == nil && own.Leaf.CheckSignatureFrom(authority.Leaf) != nil {
		return fmt.Errorf("%s is not signed by the new authority; run `chronik-server init renew` and hand out the files first", file.File)
	}
	return err
}

// publish saves the CAs, and then rewrites the truststores of all holders and of Prometheus.
func (d *Directory) publish() error {
	if err := d.save(); err != nil {
		return err
	}
	all, err := d.holders()
	for i := 0; err == nil && i < len(all); i++ {
		err = d.writeTrust(all[i])
	}
	return errors.Join(err, d.writePrometheusTrust())
}
