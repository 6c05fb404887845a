package setup

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/certificate"
)

const (
	// Administrator is the name of the first user, a super user.
	Administrator = "admin"
	// AuthorityFile holds the CAs' private keys, and the secrets that nodes share. No node needs it.
	AuthorityFile = "authority.json"

	usersDir = "users"
	dirMode  = 0o700
)

// state is the content of AuthorityFile.
type state struct {
	Plan                         Plan
	DelegationSecret, AdminToken string
	// The sealing keys, which a directory of an earlier release lacks.
	MirrorSecret, RestoreSecret string `json:",omitempty"`
	// All Generations are trusted, and the first one signs. There are two during a CA rotation.
	Generations []generation
}

// Directory is a directory written by Create. The days parameter of its methods is the lifetime of new certificates, 1 to DaysMax.
type Directory struct {
	path  string // absolute, so that nodes and clients may start anywhere
	state state
	// service is nil unless the nodes are run by the systemd service.
	service *service
}

// Create fills a directory that is missing or empty. It returns the nodes and the administrator.
func Create(path string, plan Plan, days int) (nodes []Holder, administrator Holder, err error) {
	if err := plan.check(); err != nil {
		return nil, Holder{}, err
	}
	first, err := newGeneration()
	if err != nil {
		return nil, Holder{}, err
	}
	d := &Directory{state: state{
		Plan: plan, Generations: []generation{first},
		DelegationSecret: newSecret(), AdminToken: newSecret(), MirrorSecret: newSecret(), RestoreSecret: newSecret(),
	}}
	if d.path, err = claim(path); err != nil {
		return nil, Holder{}, err
	}
	d.service = serviceOf(d.path)
	if err := errors.Join(d.save(), d.service.admit(d.path), d.addPrometheus()); err != nil {
		return nil, Holder{}, err
	}
	nodes = make([]Holder, len(plan.Hosts))
	for i := range nodes {
		if nodes[i], err = d.addNode(i+1, true, days); err != nil {
			return nil, Holder{}, err
		}
	}
	administrator, err = d.AddUser(Administrator, days)
	return nodes, administrator, err
}

// newSecret returns at least 256 random bits as text.
func newSecret() string { return rand.Text() + rand.Text() }

// claim creates a directory or checks that it is empty, reserves it, and returns its absolute path.
func claim(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if strings.Contains(path, ",") || strings.Contains(path, "${") {
		return "", fmt.Errorf("%s has a comma or ${, which mean something else in settings; choose another --dir", path)
	}
	if err := os.MkdirAll(path, dirMode); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return "", err
	}
	if len(entries) > 0 {
		return "", fmt.Errorf("%s is not empty, and is left as it is; "+
			"choose another --dir, or see `chronik-server init --help` for how to add to it", path)
	}
	// If two commands run at once, one fails here.
	if err := os.Mkdir(filepath.Join(path, usersDir), dirMode); err != nil {
		return "", err
	}
	return path, writeFile(filepath.Join(path, ".gitignore"), "*\n")
}

// Open reads a directory that Create has written.
func Open(path string) (*Directory, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(path, AuthorityFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing; name the directory that `chronik-server init` has made with --dir", file)
	}
	if err != nil {
		return nil, err
	}
	if err := certificate.CheckPrivate(file); err != nil {
		return nil, err
	}
	d := &Directory{path: path, service: serviceOf(path)}
	if json.Unmarshal(text, &d.state) != nil || !d.state.valid() { // the decoder's error may quote a secret
		return nil, fmt.Errorf("%s is damaged; restore it from a backup", file)
	}
	return d, nil
}

func (s *state) valid() bool {
	for _, g := range s.Generations {
		for _, authority := range [...]pair{g.Nodes, g.Users} {
			if _, err := authority.parse(); err != nil {
				return false
			}
		}
	}
	return len(s.Generations) > 0 && s.DelegationSecret != "" && s.AdminToken != "" && s.Plan.check() == nil &&
		(s.MirrorSecret == "") == (s.RestoreSecret == "")
}

// HasSealingKeys reports whether new nodes get mirror.secret.key and remote.restore.secret.key. If the first nodes have
// got none, later ones must not: the others could not open what they seal.
func (d *Directory) HasSealingKeys() bool { return d.state.MirrorSecret != "" }

func (d *Directory) save() error {
	text, err := json.MarshalIndent(d.state, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(d.path, AuthorityFile), string(text)+"\n")
}

// AddUser creates the certificate and the clients' settings of a new user.
func (d *Directory) AddUser(name string, days int) (Holder, error) {
	if err := checkUser(name); err != nil {
		return Holder{}, err
	}
	h := d.user(name)
	return d.add(h, days, map[string]string{ClientFile: h.ClientProperties(), LibrdkafkaFile: d.librdkafkaProperties(h)})
}

// AddNode creates the files of a node with the next id, which will join the existing cluster.
func (d *Directory) AddNode(host string, days int) (Holder, error) {
	grown := *d
	grown.state.Plan.Hosts = append(slices.Clone(d.state.Plan.Hosts), host)
	if err := grown.state.Plan.check(); err != nil {
		return Holder{}, err
	}
	h, err := grown.addNode(len(grown.state.Plan.Hosts), false, days)
	if err != nil {
		return Holder{}, err
	}
	*d = grown
	return h, d.save()
}

func (d *Directory) addNode(id int, bootstraps bool, days int) (Holder, error) {
	h, err := d.add(d.node(id), days, map[string]string{ServerFile: d.serverProperties(id, bootstraps), TokenFile: d.state.AdminToken + "\n"})
	if err != nil {
		return h, err
	}
	if err := d.addTarget(id); err != nil {
		return h, errors.Join(err, os.RemoveAll(h.Dir))
	}
	return h, nil
}

// writeFile replaces a file atomically. Only its owner can read it.
func writeFile(path, text string) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, keepOwner(f, path), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
