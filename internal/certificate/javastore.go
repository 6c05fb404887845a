package certificate

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// JavaStore is a keystore or a truststore, as Kafka's settings describe it.
type JavaStore struct {
	Location string // the name of the setting that names the file
	File     string
	TypeName string // the name of the setting that says its type
	Type     string // the value of that setting, may be empty
	// Password is set if the store has a password as a whole, which a PEM file cannot have.
	Password bool
	// Keys is set if the store has private keys, and not only the certificates of others.
	Keys bool
}

// Check returns an error that says how to convert a store to PEM if the file is not PEM: chronik
// reads nothing else. It goes by the file's content, or by the settings if the file cannot be
// read. As in Kafka, the default is JKS.
func (s JavaStore) Check() error {
	held, stated := storeFormat(s.File), strings.ToUpper(strings.TrimSpace(s.Type))
	switch {
	case held == pemFormat && stated != "" && stated != pemFormat:
		return fmt.Errorf("%s is %s, and %s is PEM, which is what is served; set %s=PEM", s.TypeName, stated, s.File, s.TypeName)
	case held == pemFormat, held == "" && stated == pemFormat:
		return nil
	case held == "" && stated == "":
		if held = formatByName(s.File); held == "" && !s.Password {
			return nil
		}
	}
	format := cmp.Or(held, stated, "JKS")
	return fmt.Errorf("%s: %s is a %s store, and only PEM is served; %s, set %s=%s and %s=PEM, and leave the passwords out",
		s.Location, s.File, format, s.conversion(format), s.Location, withExtension(s.File, ".pem"), s.TypeName)
}

// conversion returns the commands that convert the store to PEM. A file with private keys is
// readable by its owner only.
func (s JavaStore) conversion(format string) string {
	pem := withExtension(s.File, ".pem")
	from, to := ShellWord(s.File), ShellWord(pem)
	switch {
	case !s.Keys && format == pkcs12Format:
		return fmt.Sprintf("make PEM of it with `openssl pkcs12 -in %s -nokeys -out %s` (add -legacy where that says unsupported)", from, to)
	case !s.Keys:
		return fmt.Sprintf("make PEM of it with `keytool -list -rfc -keystore %s > %s`", from, to)
	case format == pkcs12Format:
		return fmt.Sprintf("make PEM of it with `(umask 077; openssl pkcs12 -in %s -nodes -out %s)` (add -legacy where that says unsupported)", from, to)
	}
	between := ShellWord(withExtension(s.File, ".p12"))
	return fmt.Sprintf("make PEM of it with `(umask 077; keytool -importkeystore -srckeystore %s -destkeystore %s -deststoretype PKCS12 && openssl pkcs12 -in %s -nodes -out %s)`",
		from, between, between, to)
}

// withExtension returns the name of a file beside another one, with another extension.
func withExtension(file, extension string) string {
	other := strings.TrimSuffix(file, filepath.Ext(file)) + extension
	if other == file {
		return file + extension
	}
	return other
}

// storeFormat returns a file's format by its content, or "" if it cannot be read or is something
// else. It does not read pipes, which can be read only once.
func storeFormat(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close() //nolint:errcheck // nothing was written
	head, err := io.ReadAll(io.LimitReader(f, pemBytesMax))
	if err != nil {
		return ""
	}
	return formatOf(head)
}

func formatByName(path string) string {
	switch strings.ToLower(filepath.Ext(path)) {
	case ".jks":
		return jksFormat
	case ".p12", ".pfx", ".pkcs12":
		return pkcs12Format
	}
	return ""
}
