package certs

import (
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// CertificateFiles returns the paths of the files that MakeCertificate writes.
func CertificateFiles(dir, ca, who string) (key, certificate string) {
	base := filepath.Join(dir, ca+"-"+who)
	return base + ".key", base + ".crt"
}

// MakeCA writes the key and the self-signed certificate of a certificate authority to name.key and name.crt in dir.
func MakeCA(c *harness.Check, dir, name string) {
	base := filepath.Join(dir, name)
	OpenSSL(c, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN="+name,
		"-addext", "keyUsage=critical,keyCertSign,cRLSign", // Python refuses an authority without it
		"-keyout", base+".key", "-out", base+".crt")
}

// MakeCertificate writes a key, and a certificate for localhost that has the common name who and is signed by ca.
func MakeCertificate(c *harness.Check, dir, ca, who string) {
	key, certificate := CertificateFiles(dir, ca, who)
	authority := filepath.Join(dir, ca)
	OpenSSL(c, "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN="+who,
		"-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", certificate+".request")
	OpenSSL(c, "x509", "-req", "-in", certificate+".request", "-CA", authority+".crt", "-CAkey", authority+".key", "-CAcreateserial",
		"-days", "2", "-copy_extensions", "copy", "-out", certificate)
}

// OpenSSL runs openssl, which must succeed.
func OpenSSL(c *harness.Check, args ...string) {
	c.Exec(command.Line{Name: "openssl " + args[0], Args: append([]string{"openssl"}, args...)})
}
