package certificate

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/certificate/certtest"
)

// TestStoresOfJavaAreToldByWhatTheyHold, and by the settings where they cannot be read.
func TestStoresOfJavaAreToldByWhatTheyHold(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string { return certtest.Write(t, dir, name, text) }
	f := func(file, format, want string) {
		t.Helper()
		s := JavaStore{Location: "l", TypeName: "t", File: file, Type: format}
		err := s.Check()
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s, %q: %v, want %q", file, format, err, want)
		}
	}
	pem := file("a.jks", "Keystore type: JKS\n-----BEGIN CERTIFICATE-----\n")
	f(pem, "", "")
	f(pem, "pem", "")
	f(pem, "jks", "t is JKS, and "+pem+" is PEM, which is what is served; set t=PEM")
	f(file("b", "\xfe\xed\xfe\xed\x00\x00\x00\x02"), "", "is a JKS store")
	f(file("c", "\xfe\xed\xfe\xed\x00\x00\x00\x02"), "PEM", "is a JKS store")
	f(file("d", "\xce\xce\xce\xce"), "", "is a JCEKS store")
	f(file("e", "\x30\x82\x0a\x04\x02\x01\x03\x30"), "JKS", "is a PKCS12 store") // what Java writes by the name of JKS, too
	f(file("f", "\x30\x80\x02\x01\x03"), "", "is a PKCS12 store")
	f(file("g", "\x30\x82\x03\x0a\x30\x82"), "", "") // a certificate by itself: that is said where it is read
	f(file("h", "\x30"), "", "")
	f("/no/such.pem", "", "")
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	f(pipe, "", "") // without waiting for the process that writes it
	f("/no/such.p12", "", "is a PKCS12 store")
	f("/no/such", "BCFKS", "is a BCFKS store")
}

func TestCommandsThatMakePEMAreWholeAndKeepKeysPrivate(t *testing.T) {
	f := func(s JavaStore, want string) {
		t.Helper()
		if err := s.Check(); err == nil || !strings.Contains(err.Error(), "`"+want+"`") {
			t.Errorf("%+v: %v, want %s", s, err, want)
		}
	}
	f(JavaStore{File: "/no/a.jks", Keys: true},
		"(umask 077; keytool -importkeystore -srckeystore /no/a.jks -destkeystore /no/a.p12 -deststoretype PKCS12 && openssl pkcs12 -in /no/a.p12 -nodes -out /no/a.pem)")
	f(JavaStore{File: "/no/a b.p12", Keys: true}, "(umask 077; openssl pkcs12 -in '/no/a b.p12' -nodes -out '/no/a b.pem')")
	f(JavaStore{File: "/no/a.p12"}, "openssl pkcs12 -in /no/a.p12 -nokeys -out /no/a.pem")
	f(JavaStore{File: "/no/store", Password: true}, "keytool -list -rfc -keystore /no/store > /no/store.pem")
	f(JavaStore{File: "/no/a.pem", Type: "PKCS12"}, "openssl pkcs12 -in /no/a.pem -nokeys -out /no/a.pem.pem")
}
