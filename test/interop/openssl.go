package interop

import (
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

func certificateFiles(dir, ca, who string) (key, certificate string) {
	base := filepath.Join(dir, ca+"-"+who)
	return base + ".key", base + ".crt"
}

func makeCA(c *check, dir, name string) {
	base := filepath.Join(dir, name)
	openssl(c, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN="+name,
		"-keyout", base+".key", "-out", base+".crt")
}

func makeCertificate(c *check, dir, ca, who string) {
	key, certificate := certificateFiles(dir, ca, who)
	authority := filepath.Join(dir, ca)
	openssl(c, "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN="+who,
		"-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", certificate+".request")
	openssl(c, "x509", "-req", "-in", certificate+".request", "-CA", authority+".crt", "-CAkey", authority+".key", "-CAcreateserial",
		"-days", "2", "-copy_extensions", "copy", "-out", certificate)
}

func openssl(c *check, args ...string) {
	c.Exec(command.Line{Name: "openssl " + args[0], Args: append([]string{"openssl"}, args...)})
}
