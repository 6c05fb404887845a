package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/bounded"
)

const (
	// DefaultConfFile is where a system has its Kerberos configuration.
	DefaultConfFile = "/etc/krb5.conf"
	// fileBytesMax bounds a krb5.conf, a keytab and a ticket cache, so that naming another file by mistake fails at once.
	fileBytesMax = 4 << 20
	// includesMax ends files that include each other.
	includesMax      = 256
	defaultClockSkew = 5 * time.Minute
)

// Conf is what counts of a krb5.conf. Its JSON is part of a mirror's stored login.
type Conf struct {
	DefaultRealm string              `json:"default_realm,omitempty"`
	ClockSkew    time.Duration       `json:"clock_skew"`
	LookUpKDCs   bool                `json:"look_up_kdcs,omitempty"` // in DNS, for realms without KDCs
	KDCs         map[string][]string `json:"kdcs,omitempty"`         // by realm
	Realms       map[string]string   `json:"realms,omitempty"`       // by host, or by .domain
	Paths        map[string][]string `json:"paths,omitempty"`        // the realms between two, by their names with a space between
}

// ReadConf reads a krb5.conf and the files that it includes. Without a path it reads DefaultConfFile, if that exists.
// Of several files it reads those that exist, as MIT Kerberos does with the list in KRB5_CONFIG.
func ReadConf(path string, further ...string) (Conf, error) {
	r := confReader{defaults: map[string]string{}, conf: Conf{KDCs: map[string][]string{}, Realms: map[string]string{}}}
	optional := path == "" || len(further) > 0
	for _, file := range append([]string{cmp.Or(path, DefaultConfFile)}, further...) {
		if _, err := os.Stat(file); optional && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := r.read(file); err != nil {
			return Conf{}, err
		}
	}
	c := r.conf
	c.DefaultRealm, c.ClockSkew = firstWord(r.defaults["default_realm"]), defaultClockSkew
	c.LookUpKDCs = !slices.Contains([]string{"false", "no", "n", "off", "nil", "0"}, strings.ToLower(firstWord(r.defaults["dns_lookup_kdc"])))
	if skew, given := r.defaults["clockskew"]; given {
		var err error
		if c.ClockSkew, err = parseClockSkew(skew); err != nil {
			return Conf{}, fmt.Errorf("%s: %w", cmp.Or(path, DefaultConfFile), err)
		}
	}
	return c, nil
}

// realmOf returns the realm of a host by [domain_realm], or "".
func (c *Conf) realmOf(host string) string {
	for host != "" {
		if realm := c.Realms[host]; realm != "" {
			return realm
		}
		if host[0] == '.' {
			host = host[1:]
		} else {
			host = strings.TrimLeftFunc(host, func(r rune) bool { return r != '.' })
		}
	}
	return ""
}

// confReader collects the relations of several files. Of two with the same name the first counts, as in MIT Kerberos.
type confReader struct {
	conf     Conf
	defaults map[string]string // [libdefaults]
	files    int
}

func (r *confReader) read(path string) error {
	r.files++
	if r.files > includesMax {
		return fmt.Errorf("%s: more than %d files are included; does one include itself?", path, includesMax)
	}
	text, err := readFile(path)
	if err != nil {
		return err
	}
	var at []string // the section, and the blocks that are open in it
	var last string // the name of the last relation
	for line := range strings.Lines(strings.TrimPrefix(string(text), "\ufeff")) {
		line = strings.TrimSpace(line)
		name, value, isRelation := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch words := strings.Fields(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
			continue
		case !isRelation && len(words) > 1 && (words[0] == "include" || words[0] == "includedir"):
			if err := r.include(strings.TrimSpace(line[len(words[0]):]), words[0] == "includedir"); err != nil {
				return err
			}
		case line[0] == '[':
			section, _, _ := strings.Cut(line[1:], "]")
			at = []string{section}
		case line[0] == '}' && len(at) > 1:
			at = at[:len(at)-1]
		case line[0] == '{':
			at = append(at, last)
		case strings.HasPrefix(value, "{"):
			at = append(at, name)
		case value != "":
			r.add(at, name, value)
		}
		last = name
	}
	return nil
}

func (r *confReader) include(path string, isDir bool) error {
	if !isDir {
		return r.read(path)
	}
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) { // a host's krb5.conf, mounted into a container
		return nil
	}
	for _, e := range entries {
		// Editors' and package managers' copies do not count.
		name := e.Name()
		if err == nil && !e.IsDir() && name[0] != '.' && (strings.HasSuffix(name, ".conf") || !strings.ContainsAny(name, ".~#")) {
			err = r.read(filepath.Join(path, name))
		}
	}
	return err
}

func (r *confReader) add(at []string, name, value string) {
	switch {
	case slices.Equal(at, []string{"libdefaults"}) && r.defaults[name] == "":
		r.defaults[name] = value
	case slices.Equal(at, []string{"domain_realm"}) && r.conf.Realms[strings.ToLower(name)] == "":
		r.conf.Realms[strings.ToLower(name)] = firstWord(value)
	case len(at) == 2 && at[0] == "realms" && name == "kdc":
		r.conf.KDCs[at[1]] = append(r.conf.KDCs[at[1]], firstWord(value))
	case len(at) == 2 && at[0] == "capaths" && firstWord(value) != ".":
		if r.conf.Paths == nil {
			r.conf.Paths = map[string][]string{}
		}
		realms, _, _ := strings.Cut(value, "#")
		r.conf.Paths[at[1]+" "+name] = append(r.conf.Paths[at[1]+" "+name], strings.Fields(realms)...) // Java takes several on a line
	}
}

// firstWord returns a value without its quotes, and without what follows it.
func firstWord(value string) string {
	if words := strings.Fields(value); len(words) > 0 {
		return strings.Trim(words[0], `"*`)
	}
	return ""
}

// readFile returns an error that names the file once.
func readFile(path string) ([]byte, error) {
	content, err := bounded.ReadFile(path, fileBytesMax)
	if errors.Is(err, bounded.ErrTooLarge) {
		err = fmt.Errorf("%s is %w", path, err)
	}
	return content, err
}
