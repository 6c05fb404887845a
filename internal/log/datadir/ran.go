package datadir

import "path/filepath"

// HasRegistered reports whether a run on this data directory has applied its own registration (NoteBoot).
func (d *Directory) HasRegistered() (bool, error) {
	_, err := d.fs.Stat(filepath.Join(d.Path, BootFile))
	return err == nil, ignoreNotExist(err)
}
