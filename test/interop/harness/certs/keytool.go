package certs

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// StorePassword is the password of all key stores and trust stores that MakeStores writes.
const StorePassword = "store-sesame"

// KeyPassword is the password of encrypted private keys.
const KeyPassword = "open-sesame"

// MakeStores runs Java's keytool to write these files to a directory:
//
//	key.p12, key.jks      a key with its chain, for localhost; in the second it has keyPassword
//	trust.p12, trust.jks  the authority that has signed it
//	ca.pem                the same, for clients that are not Java's
func MakeStores(c *harness.Check, dir string) {
	const (
		generate = "-genkeypair -keyalg RSA -keysize 2048 -validity 2 -keystore all.p12 "
		copyKey  = "-importkeystore -srckeystore all.p12 -srcalias node -srcstorepass " + StorePassword
		trust    = "-importcert -noprompt -alias ca -file ca.pem "
	)
	for _, args := range []string{
		generate + "-alias ca -dname CN=authority -ext bc:c -ext ku:c=keyCertSign",
		generate + "-alias node -dname CN=localhost,OU=Billing,O=Interop -signer ca -ext san=dns:localhost",
		"-exportcert -rfc -keystore all.p12 -alias ca -file ca.pem",
		copyKey + " -destkeystore key.p12 -deststoretype PKCS12",
		copyKey + " -destkeystore key.jks -deststoretype JKS -destkeypass " + KeyPassword,
		trust + "-keystore trust.p12 -storetype PKCS12",
		trust + "-keystore trust.jks -storetype JKS",
	} {
		c.Exec(command.Line{Name: "keytool " + args, Dir: dir,
			Args: strings.Fields("keytool -J-XX:+UseSerialGC " + args + " -storepass " + StorePassword)})
	}
	// keytool lets everybody read what it writes, and chronik refuses such a key.
	for _, name := range []string{"key.p12", "key.jks"} {
		c.NoError(os.Chmod(filepath.Join(dir, name), 0o600))
	}
}

// StoreSettings returns the ssl.* settings with which a broker or a client uses the stores of MakeStores.
func StoreSettings(dir string, jks bool) []string {
	kind := "PKCS12"
	extension := ".p12"
	password := StorePassword
	if jks {
		kind = "JKS"
		extension = ".jks"
		password = KeyPassword
	}
	return []string{
		"ssl.keystore.type=" + kind, "ssl.keystore.location=" + filepath.Join(dir, "key"+extension),
		"ssl.keystore.password=" + StorePassword, "ssl.key.password=" + password,
		"ssl.truststore.type=" + kind, "ssl.truststore.location=" + filepath.Join(dir, "trust"+extension),
		"ssl.truststore.password=" + StorePassword,
	}
}
