package certificate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

// pemBytesMax limits the size of a file. A hundred CA certificates take a fifth of it. A log or core dump that was
// named by mistake is rejected at once.
const pemBytesMax = 1 << 20

// Source is what a setting gives: a file in PEM, JKS or PKCS#12, or PEM as text.
type Source struct {
	Setting string // the name of the setting, for errors
	File    string // if empty, Text is used
	Text    string
	// StorePassword opens a file in JKS or PKCS#12. It is ignored for PEM.
	StorePassword string
	// PasswordSetting names the setting of StorePassword, for errors. If it is empty, x.password is assumed for x.location.
	PasswordSetting string
}

// String leaves out the text and the password, which may be secrets.
func (s Source) String() string { return s.where() }

func (s Source) passwordSetting() string {
	return cmp.Or(s.PasswordSetting, strings.TrimSuffix(s.Setting, ".location")+".password")
}

// Given reports whether the setting has a value.
func (s Source) Given() bool { return s.File != "" || s.Text != "" }

// where names the setting and its file, for errors.
func (s Source) where() string {
	if s.File == "" {
		return s.Setting
	}
	return s.Setting + ": " + s.File
}

// read returns the content. A file must not be larger than pemBytesMax.
func (s Source) read() ([]byte, error) {
	if s.File == "" {
		return unfold([]byte(s.Text)), nil
	}
	text, err := bounded.ReadFile(s.File, pemBytesMax)
	if errors.Is(err, bounded.ErrTooLarge) {
		return nil, fmt.Errorf("%s is %w; name a file in PEM, JKS or PKCS#12", s.where(), err)
	}
	if err != nil {
		return nil, s.unreadable(err)
	}
	if isKeystore(text) {
		return text, nil
	}
	if decoded, err := plaintext.Decode(text); err == nil && formatOf(decoded) == pemFormat {
		text = decoded
	}
	return unfold(text), nil
}

func (s Source) unreadable(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	kind := "PEM file"
	if s.StorePassword != "" {
		kind = "store"
	}
	return fmt.Errorf("%s cannot be read: %w; name a %s that this process may read", s.where(), err, kind)
}

// boundary matches the first or last line of a PEM block, with the space around it.
var boundary = regexp.MustCompile(`\s*(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*`)

// unfold gives each boundary a line of its own. Kafka accepts PEM that a properties file has
// folded into a single line; Go does not.
func unfold(text []byte) []byte { return boundary.ReplaceAll(text, []byte("\n$1\n")) }

// stamp identifies a file's state. It changes if the content changes, or if another file takes the name, as when
// Kubernetes switches a symbolic link. info is nil if the file cannot be examined.
type stamp struct{ info fs.FileInfo }

func (s Source) stamp() stamp {
	if s.File == "" {
		return stamp{}
	}
	info, err := os.Stat(s.File)
	if err != nil {
		return stamp{}
	}
	return stamp{info}
}

func (a stamp) same(b stamp) bool {
	if a.info == nil || b.info == nil {
		return a.info == nil && b.info == nil
	}
	return os.SameFile(a.info, b.info) && a.info.Size() == b.info.Size() && a.info.ModTime().Equal(b.info.ModTime())
}
