package setup

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/certificate"
)

// Renew gives every node and user a new key, certified by the newest authority.
func (d *Directory) Renew(days int) ([]Holder, error) {
	all, err := d.holders()
	for i := 0; err == nil && i < len(all); i++ {
		err = d.certify(&all[i], days)
	}
	return all, err
}

// AddAuthority begins a change of authorities: everybody trusts new ones beside the old. During a
// change it only writes the files again, so that a command that was interrupted can be repeated.
// It reports whether it has begun one.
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

// DropAuthority ends a change: only the newest authorities are trusted. It refuses to lock out a
// node or user of the directory.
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

// publish saves the authorities, and then has all holders trust them.
func (d *Directory) publish() error {
	if err := d.save(); err != nil {
		return err
	}
	all, err := d.holders()
	for i := 0; err == nil && i < len(all); i++ {
		err = d.writeTrust(all[i])
	}
	return err
}
