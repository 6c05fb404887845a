package security

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// InstallKerberos unpacks MIT Kerberos, so that no service starts and the machine gets no krb5.conf. Only libraries are
// installed: those of its programs, and the one with which librdkafka speaks GSSAPI.
func InstallKerberos(ctx context.Context, t *toolchain.Tools) (err error) {
	for _, file := range []string{"libkadm5srv_mit.so.*", "libverto-lib*.so.*", "libss.so.*", "sasl2/libgssapiv2.so"} {
		if found, _ := filepath.Glob("/usr/lib/*/" + file); found == nil && err == nil {
			err = t.Apt(ctx, "libkadm5srv-mit12", "libverto1", "libss2", "libsasl2-modules-gssapi-mit")
		}
	}
	if err == nil {
		t.Kerberos, err = t.Unpacked(ctx, "kerberos", filepath.Join(t.Sources, "kerberos", "debian.txt"))
	}
	return errors.Join(err, toolchain.InstallToolbox(ctx, t), toolchain.InstallKcat(ctx, t))
}

// The brokers are in the first realm. Each realm trusts the next.
const brokersRealm, nearRealm, farRealm = "CHRONIK.TEST", "NEAR.CHRONIK.TEST", "FAR.NEAR.CHRONIK.TEST"

// referredDomain has hosts of the brokers' realm.
const referredDomain = ".referred.test"

// kdc is MIT's key distribution center, on loopback and without UDP. All of its files are in Dir.
type kdc struct {
	*cluster.Cluster
	conf string // the krb5.conf of the KDC and of all clients
}

func (k *kdc) path(name string) string { return filepath.Join(k.Dir, name) }

// env keeps Kerberos libraries from the machine's files.
func (k *kdc) env() []string {
	return []string{"KRB5_CONFIG=" + k.conf, "KRB5_KDC_PROFILE=" + k.conf, "KRB5CCNAME=FILE:" + k.path("cache"), "KRB5RCACHEDIR=" + k.Dir,
		"KAFKA_OPTS="}
}

// program returns the command line of one of MIT's programs, as in sbin/kadmin.local.
func (k *kdc) program(c *harness.Check, name string, args ...string) command.Line {
	return command.Line{Args: append([]string{filepath.Join(c.Tools.Kerberos, "usr", name)}, args...), Dir: k.Dir, Env: k.env()}
}

// admin runs commands of kadmin. Keytabs are written to Dir.
func (k *kdc) admin(c *harness.Check, realm string, commands ...string) {
	for _, command := range commands {
		c.Exec(k.program(c, "sbin/kadmin.local", append([]string{"-r", realm}, strings.Fields(command)...)...))
	}
}

func (k *kdc) start(c *harness.Check) {
	address := c.FreeAddress(harness.Loopback)
	modules, _ := filepath.Glob(filepath.Join(c.Tools.Kerberos, "usr/lib/*/krb5/plugins/kdb"))
	var text strings.Builder
	text.WriteString(fmt.Sprintf(`[libdefaults]
default_realm = %[1]s
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[domain_realm]
localhost = %[1]s
%[4]s = %[1]s
[kdcdefaults]
kdc_listen = ""
kdc_tcp_listen = %[2]s
[logging]
default = FILE:/dev/null
kdc = STDERR
[dbmodules]
db_module_dir = %[3]s
[realms]
`, brokersRealm, address, strings.Join(modules, ""), referredDomain))
	realms, args := []string{brokersRealm, nearRealm, farRealm}, []string{"-n"}
	for _, realm := range realms {
		text.WriteString(fmt.Sprintf("%s = {\nkdc = %s\ndatabase_name = %[3]s\nkey_stash_file = %[3]s.stash\nmax_renewable_life = 1d\n"+
			"default_principal_flags = +preauth\n}\n", realm, address, k.path(realm)))
		args = append(args, "-r", realm)
	}
	k.conf = c.WriteFile(k.path("krb5.conf"), text.String())
	for i, realm := range realms {
		c.Exec(k.program(c, "sbin/kdb5_util", "-r", realm, "create", "-s", "-P", "master"))
		if i > 0 {
			trust := fmt.Sprintf("addprinc -pw trust krbtgt/%s@%s", realms[i-1], realm)
			k.admin(c, realms[i-1], trust)
			k.admin(c, realm, trust)
		}
	}
	k.AddProgram(address, k.env(), k.program(c, "sbin/krb5kdc", args...).Args...)
	c.NoError(k.Start(c.Ctx, 1))
}

// add creates a principal, and returns the path of its keytab.
func (k *kdc) add(c *harness.Check, principal string) string {
	name, realm, _ := strings.Cut(principal, "@")
	keytab := k.path(strings.ReplaceAll(principal, "/", "-") + ".keytab")
	k.admin(c, realm, "addprinc -randkey "+name, fmt.Sprint("ktadd -k ", keytab, " ", name))
	return keytab
}

// krb5Module returns a JAAS login module with a keytab.
func krb5Module(keytab, principal string) string {
	return fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="%s" principal="%s";`,
		keytab, principal)
}
