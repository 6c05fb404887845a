package apply

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// passwords finds the passwords of users.
type passwords struct {
	env       *cli.Env
	directory string
	generate  bool
}

// errToGenerate means that a user's file is missing, and may be generated.
var errToGenerate = errors.New("the password is still to be generated")

// hasSource reports whether the files or the flags say where a user's password is.
func (p passwords) hasSource(user *manifest.Object) bool {
	return user.Password != manifest.Password{} || p.directory != ""
}

// check fails unless read would find or generate a user's password.
func (p passwords) check(user *manifest.Object) error {
	if _, err := p.find(user); !errors.Is(err, errToGenerate) {
		return err
	}
	return nil
}

// read returns a user's password. A generated one is in its file before it is used, so that no interruption loses it.
func (p passwords) read(user *manifest.Object) (string, error) {
	password, err := p.find(user)
	if !errors.Is(err, errToGenerate) {
		return password, err
	}
	if err := os.MkdirAll(p.directory, 0o700); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(p.directory, ".password-*")
	if err != nil {
		return "", err
	}
	password = rand.Text() + rand.Text()
	_, err = f.WriteString(password + "\n")
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	p.env.Notef("The password of %s is in %s.", user.Name, p.path(user))
	return password, os.Rename(f.Name(), p.path(user))
}

// path returns the file of a user in the directory. A name with a slash, or of dots alone, must not lead out of it.
func (p passwords) path(user *manifest.Object) string {
	name := url.PathEscape(user.Name)
	if name[0] == '.' {
		name = "%2E" + name[1:]
	}
	return filepath.Join(p.directory, name)
}

func (p passwords) find(user *manifest.Object) (string, error) {
	switch from := user.Password; {
	case from.Text != "":
		return from.Text, nil
	case from.Variable != "" && os.Getenv(from.Variable) == "":
		return "", fmt.Errorf("the variable %.100s, which password_env names, is empty or not set", from.Variable)
	case from.Variable != "":
		return os.Getenv(from.Variable), nil
	case from.File != "":
		return cli.ReadSecretFile("password_file", from.File)
	case p.directory == "":
		return "", errors.New("it needs a password: give password_file or password_env, a KafkaUser's Secret, or --passwords")
	}
	password, err := cli.ReadSecretFile("--passwords", p.path(user))
	if errors.Is(err, fs.ErrNotExist) && p.generate {
		return "", errToGenerate
	} else if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%w; write the password there, or give --generate-passwords", err)
	}
	return password, err
}
