package config

import (
	"crypto/tls"
	"reflect"
	"strings"
	"testing"
)

func TestAdminPagesAreOnLoopbackAboveThePortOfClients(t *testing.T) {
	f := func(want Admin, u user) {
		t.Helper()
		if c := mustLoad(t, u); !hasAddress(c.Admin, want) {
			t.Errorf("%+v: %+v, want %+v", u, c.Admin, want)
		}
	}
	f(Admin{Addr: "127.0.0.1:19092"}, user{})
	f(Admin{Addr: "127.0.0.1:19095"}, user{args: []string{"--kafka-port=9095", "--advertised-addr=a.example"}})
	f(Admin{Addr: "127.0.0.1:0"}, user{args: []string{"--kafka-port=0"}})
	f(Admin{Addr: "127.0.0.1:0"}, user{args: []string{"--kafka-port=55536"}})
	f(Admin{Addr: "127.0.0.1:65535"}, user{args: []string{"--kafka-port=55535"}})
	f(Admin{Addr: "0.0.0.0:8080", Given: true}, user{args: []string{"--admin-addr", "0.0.0.0:8080"}})
	f(Admin{Addr: "127.0.0.1:8080", Given: true}, user{environ: []string{"CHRONIK_ADMIN_ADDR=localhost:8080"}})
	f(Admin{Addr: "127.0.0.1:19092"}, user{environ: []string{"CHRONIK_ADMIN_ADDR="}})
	f(Admin{Given: true}, user{args: []string{"--admin-addr="}})
	f(Admin{Given: true}, user{file: "admin.addr=none\n"})
	f(Admin{Given: true}, user{file: "admin.addr=:1\n", args: []string{"--admin-addr="}})
	for text, want := range map[string]string{
		"19092": `--admin-addr: admin.addr: "19092" is not of the form host:port, nor is it none`,
		":9092": "--admin-addr: admin.addr and listener PLAINTEXT share port 9092; give each a port of its own",
	} {
		wantError(t, user{args: []string{"--admin-addr", text}}, want)
	}
}

// If a listener takes the default admin port, the admin pages move to another one, which a warning names.
func TestAdminPagesMakeWayForListeners(t *testing.T) {
	f := func(want, by, file string) {
		t.Helper()
		c := mustLoad(t, user{file: file})
		if !hasAddress(c.Admin, Admin{Addr: want}) || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "listener "+by) ||
			!strings.Contains(c.Warnings[0], want) {
			t.Errorf("%q: %+v, warnings %q; want %s", file, c.Admin, c.Warnings, want)
		}
	}
	const protocols = "\nlistener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT,MORE:PLAINTEXT\n"
	f("127.0.0.1:19093", "OUT", "listeners=IN://:9092,OUT://:19092"+protocols)
	f("127.0.0.1:19094", "OUT", "listeners=IN://:9092,OUT://127.0.0.1:19092,MORE://:19093"+protocols)
	f("127.0.0.1:0", "OUT", "listeners=IN://:55535,OUT://:65535"+protocols)
	f("127.0.0.1:19093", "between nodes", "node.id=1\npeers=2@localhost:1\nraft.addr=localhost:19092\n")
}

func TestAdminPagesAskForACertificateOrAToken(t *testing.T) {
	a := warns(t, user{environ: []string{"KAFKA_ADMIN_TOKEN_FILE=/token"},
		file: "admin.ssl.keystore.location=/k\nadmin.ssl.keystore.password=a\nadmin.ssl.truststore.location=/t\n" +
			"admin.ssl.truststore.password=b\n"}).Admin
	if key, trust := a.TLS.Identity.Key, a.TLS.Trust; a.TokenFile != "/token" || a.TLS.ClientAuth != tls.VerifyClientCertIfGiven ||
		key.File != "/k" || key.StorePassword != "a" || trust.File != "/t" || trust.StorePassword != "b" {
		t.Errorf("%+v, TLS %+v", a, a.TLS)
	}
	stops(t, user{file: "admin.ssl.truststore.location=/t\n"}, "protects nothing without admin.ssl.keystore.location")
}

// hasAddress compares all but the hosts.
func hasAddress(got, want Admin) bool {
	got.Hosts = nil
	return reflect.DeepEqual(got, want)
}
