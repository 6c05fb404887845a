package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// The files in the directory of a node or a user.
const (
	ServerFile     = "server.properties"
	ClientFile     = "client.properties"
	LibrdkafkaFile = "librdkafka.properties"
	KeystoreFile   = "keystore.pem"
	NodesCAFile    = "nodes-ca.pem"
	UsersCAFile    = "users-ca.pem"
	TokenFile      = "admin.token"
)

// Holder is a node or a user that holds a certificate. Its directory has all the files that it needs.
type Holder struct {
	Name  string
	Host  string // empty for a user
	Dir   string
	Until time.Time // when the certificate that was just made expires
}

// File returns the path of one of the holder's files.
func (h Holder) File(name string) string { return filepath.Join(h.Dir, name) }

func (h Holder) isNode() bool { return h.Host != "" }

func (d *Directory) node(id int) Holder {
	name := fmt.Sprint("node", id)
	return Holder{Name: name, Host: d.state.Plan.Hosts[id-1], Dir: filepath.Join(d.path, name)}
}

func (d *Directory) user(name string) Holder {
	return Holder{Name: name, Dir: filepath.Join(d.path, usersDir, name)}
}

// holders returns the nodes and users whose directories still exist. Removing a directory ends its renewals.
func (d *Directory) holders() ([]Holder, error) {
	var all []Holder
	for i := range d.state.Plan.Hosts {
		h := d.node(i + 1)
		if _, err := os.Stat(h.Dir); !errors.Is(err, fs.ErrNotExist) {
			all = append(all, h)
		}
	}
	users, err := os.ReadDir(filepath.Join(d.path, usersDir))
	for _, entry := range users {
		if entry.IsDir() && checkUser(entry.Name()) == nil {
			all = append(all, d.user(entry.Name()))
		}
	}
	return all, err
}

func checkUser(name string) error {
	if !isWord(name, "._-@") || name == "ANONYMOUS" {
		return fmt.Errorf("%q cannot be a user here; take up to %d letters, digits and . "+
			"_ - @ that begin with a letter or digit, and not ANONYMOUS", name, wordBytesMax)
	}
	return nil
}

// add creates a holder's directory with its certificates and the given files. On failure it removes the directory again.
func (d *Directory) add(h Holder, days int, files map[string]string) (Holder, error) {
	err := os.Mkdir(h.Dir, dirMode)
	if errors.Is(err, fs.ErrExist) {
		return h, fmt.Errorf("%s exists, and is left as it is; `chronik-server init renew` replaces certificates", h.Dir)
	}
	if err != nil {
		return h, err
	}
	err = d.certify(&h, days)
	for name, text := range files {
		if err == nil {
			err = writeFile(h.File(name), text)
		}
	}
	if err == nil && h.isNode() {
		err = d.service.own(h.Dir)
	}
	if err != nil {
		return h, errors.Join(err, os.RemoveAll(h.Dir))
	}
	return h, nil
}

// authorityOf returns the CA that currently signs for a holder.
func (d *Directory) authorityOf(h Holder) pair {
	if h.isNode() {
		return d.state.Generations[0].Nodes
	}
	return d.state.Generations[0].Users
}

// certify gives a holder a new key and certificate. Both are in one file, so that nobody reads one without the other.
func (d *Directory) certify(h *Holder, days int) error {
	issued, until, err := d.authorityOf(*h).issue(h.Name, h.Host, days)
	if err != nil {
		return err
	}
	if err := d.writeTrust(*h); err != nil {
		return err
	}
	h.Until = until
	return writeFile(h.File(KeystoreFile), issued.Key+issued.Certificate)
}

// trusted returns the certificates of all trusted CAs.
func (d *Directory) trusted() (nodes, users string) {
	for _, g := range d.state.Generations {
		nodes, users = nodes+g.Nodes.Certificate, users+g.Users.Certificate
	}
	return nodes, users
}

// writeTrust writes a holder's truststores.
func (d *Directory) writeTrust(h Holder) error {
	nodes, users := d.trusted()
	if err := writeFile(h.File(NodesCAFile), nodes); err != nil || !h.isNode() {
		return err
	}
	return writeFile(h.File(UsersCAFile), users)
}
