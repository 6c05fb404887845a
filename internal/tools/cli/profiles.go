package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"

	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/platform/printable"
)

// profilesBytesMax has room for hundreds of profiles with certificates in them.
const profilesBytesMax = 16 << 20

// Profile holds the connection settings of one cluster.
type Profile struct {
	Brokers        []string          `yaml:"brokers"`
	Settings       map[string]string `yaml:"settings,omitempty"` // as in --command-config, including secrets
	Admin          []string          `yaml:"admin,omitempty"`    // as in --admin
	AdminTokenFile string            `yaml:"admin_token_file,omitempty"`
}

// Profiles is the content of the user's profiles file.
type Profiles struct {
	Current string             `yaml:"current,omitempty"`
	Named   map[string]Profile `yaml:"profiles"`
}

// Get returns the profile with the given name.
func (p Profiles) Get(name string) (Profile, error) {
	found, ok := p.Named[name]
	if !ok {
		return found, fmt.Errorf("there is no profile %q; see chronik profile list", name)
	}
	return found, nil
}

// profilesPath returns the path of the profiles file, or "" if the user has no home directory, as in many containers.
func profilesPath() string {
	if path := os.Getenv("CHRONIK_PROFILES_FILE"); path != "" {
		return path
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "chronik", "profiles.yaml")
}

// LoadProfiles reads the profiles file. A missing file means that there are no profiles.
func LoadProfiles() (p Profiles, err error) {
	path := profilesPath()
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return p, fmt.Errorf("read profiles: %w", err)
	}
	defer f.Close() //nolint:errcheck // nothing was written
	info, err := f.Stat()
	switch {
	case err != nil:
		return p, err
	case !info.Mode().IsRegular() || info.Size() > profilesBytesMax:
		return p, fmt.Errorf("%s is no file of profiles; is CHRONIK_PROFILES_FILE right?", path)
	case runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0:
		return p, fmt.Errorf("profiles may hold passwords, and others have access to them: run %s", printable.Command("chmod 600 %s", path))
	}
	text, err := io.ReadAll(f)
	if err == nil {
		text, err = plaintext.Decode(text)
	}
	if err != nil {
		return p, fmt.Errorf("%s: %w", path, err)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true) // otherwise Save would drop unknown fields
	if err := decoder.Decode(&p); err != nil && !errors.Is(err, io.EOF) {
		// The parser's message quotes the file, which has secrets.
		return Profiles{}, fmt.Errorf("%s%s: this is not the YAML of profiles",
			path, regexp.MustCompile(` line \d+`).FindString(err.Error()))
	}
	return p, nil
}

// Save replaces the profiles file atomically, with mode 600.
func (p Profiles) Save() error {
	path := profilesPath()
	if path == "" {
		return errors.New("there is no home directory for profiles: name a file with CHRONIK_PROFILES_FILE")
	}
	if linked, err := filepath.EvalSymlinks(path); err == nil {
		path = linked
	}
	text, err := yaml.Marshal(p)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".profiles-*")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
