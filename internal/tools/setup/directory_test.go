package setup

import (
	"crypto/x509"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/platform/properties"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/testkit/require"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want an error that says %q", err, want)
	}
}

func create(t *testing.T, hosts ...string) *Directory {
	t.Helper()
	path := filepath.Join(t.TempDir(), `sé c\ure`)
	if _, _, err := Create(path, Plan{Hosts: hosts, KafkaPort: 9092}, 30); err != nil {
		t.Fatal(err)
	}
	return must(Open(path))
}

func settingsOf(path string) map[string]string {
	all := make(map[string]string)
	for _, p := range must(properties.Parse(must(os.ReadFile(path)))) {
		all[p.Name] = p.Value
	}
	return all
}

func leafOf(h Holder) *x509.Certificate {
	file := certificate.Source{File: h.File(KeystoreFile)}
	return must(certificate.Identity{Chain: file, Key: file}.Load()).Leaf
}

// accepts reports whether a setting of node 1 names the authority of a client's certificate.
func accepts(d *Directory, setting string, leaf *x509.Certificate) bool {
	roots := must(certificate.Source{File: settingsOf(d.node(1).File(ServerFile))[setting]}.Authorities())
	return errorOf(leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})) == nil
}

// privateFiles returns the content of all files, none of which may be open to others.
func privateFiles(t *testing.T, d *Directory) map[string]string {
	t.Helper()
	all := make(map[string]string)
	filepath.Walk(d.path, func(path string, info fs.FileInfo, err error) error {
		if must(info, err).Mode()&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		if !info.IsDir() {
			all[path] = string(must(os.ReadFile(path)))
		}
		return nil
	})
	return all
}

func TestUserAndNodeCertificatesAreNotInterchangeable(t *testing.T) {
	d := create(t, "localhost")
	node, user := leafOf(d.node(1)), leafOf(d.user(Administrator))
	if !accepts(d, "cluster.ssl.ca.file", node) || accepts(d, "cluster.ssl.ca.file", user) {
		t.Error("the cluster port is not for nodes alone")
	}
	if !accepts(d, "ssl.truststore.location", user) || accepts(d, "ssl.truststore.location", node) {
		t.Error("the listener is not for users alone")
	}
}

func TestAnAddedNodeJoinsWithTheSecretOfTheOthers(t *testing.T) {
	d := create(t, "a.example", "2001:db8::1")
	added := must(d.AddNode("a.example", 30))
	got := settingsOf(added.File(ServerFile))
	for name, want := range map[string]string{
		"node.id": "3", "bootstrap": "false", "listeners": "SSL://:9093,SASL_SSL://:9293",
		"peers":                       "1@a.example:9192,2@[2001:db8::1]:9192,3@a.example:9193",
		"delegation.token.secret.key": settingsOf(d.node(1).File(ServerFile))["delegation.token.secret.key"],
	} {
		if got[name] != want {
			t.Errorf("%s=%s, want %s", name, got[name], want)
		}
	}
	for _, h := range must(must(Open(d.path)).Renew(30))[:3] {
		if leaf := leafOf(h); leaf.VerifyHostname(h.Host) != nil || leaf.VerifyHostname("localhost") == nil {
			t.Errorf("%s is certified for %v %v", h.Name, leaf.DNSNames, leaf.IPAddresses)
		}
	}
}

func TestAllNodesAuditReauthenticateAndSealAlike(t *testing.T) {
	d, other := create(t, "localhost", "localhost"), create(t, "localhost")
	must(d.Renew(30))
	must(d.AddAuthority())
	must(must(Open(d.path)).AddNode("localhost", 30))
	d = must(Open(d.path))
	first, foreign := settingsOf(d.node(1).File(ServerFile)), settingsOf(other.node(1).File(ServerFile))
	for id := 1; id <= 3; id++ {
		got := settingsOf(d.node(id).File(ServerFile))
		if got["audit.log.destination"] != "file" || got["connections.max.reauth.ms"] != "3600000" {
			t.Errorf("node %d has %v", id, got)
		}
		for _, key := range []string{"mirror.secret.key", "remote.restore.secret.key"} {
			if len(got[key]) < 32 || got[key] != first[key] || got[key] == foreign[key] {
				t.Errorf("node %d has %s=%s, node 1 has %s, and another cluster %s", id, key, got[key], first[key], foreign[key])
			}
		}
	}
	if first["mirror.secret.key"] == first["remote.restore.secret.key"] {
		t.Error("one key has two purposes")
	}
}

func TestANodeGetsNoSealingKeysThatTheOthersLack(t *testing.T) {
	d := create(t, "localhost")
	d.state.MirrorSecret, d.state.RestoreSecret = "", ""
	require.NoError(t, d.save())
	got := settingsOf(must(must(Open(d.path)).AddNode("localhost", 30)).File(ServerFile))
	for _, key := range []string{"mirror.secret.key", "remote.restore.secret.key"} {
		if _, has := got[key]; has {
			t.Errorf("the node has %s", key)
		}
	}
}

func TestWhatIsRefusedChangesNothing(t *testing.T) {
	d := create(t, "localhost")
	before := privateFiles(t, d)
	again := func(below string, port int, hosts ...string) error {
		_, _, err := Create(filepath.Join(d.path, below), Plan{Hosts: hosts, KafkaPort: port}, 30)
		return err
	}
	wantError(t, again("", 9092, "localhost"), "is not empty")
	wantError(t, again("a,b", 9092, "localhost"), "has a comma")
	wantError(t, again("new", 60_000, "localhost"), "--kafka-port")
	wantError(t, again("new", 9092), "--hosts")
	for _, host := range []string{"", "a:9092", "0.0.0.0", "a..b", "*.example", "a\nb"} {
		wantError(t, again("new", 9092, host), "is no host")
	}
	wantError(t, errorOf(d.AddNode("a.example", 30)), "cannot reach each other")
	wantError(t, errorOf(d.AddUser(Administrator, 30)), "exists")
	for _, name := range []string{"", "..", "a/b", "a,O=b", "*", "ANONYMOUS", strings.Repeat("a", 64)} {
		wantError(t, errorOf(d.AddUser(name, 30)), "cannot be a user")
	}
	wantError(t, errorOf(Open(d.node(1).Dir)), "is missing")
	if !maps.Equal(before, privateFiles(t, d)) {
		t.Error("files have changed")
	}
}

func TestADamagedAuthorityIsRefused(t *testing.T) {
	d := create(t, "localhost")
	file := filepath.Join(d.path, AuthorityFile)
	whole := string(must(os.ReadFile(file)))
	for _, text := range []string{"{}", whole[:len(whole)/2], strings.Replace(whole, "BEGIN PRIVATE", "", 1)} {
		require.NoError(t, writeFile(file, text))
		wantError(t, errorOf(Open(d.path)), "is damaged")
	}
}

func TestACARotationLocksOutOnlyRemovedHolders(t *testing.T) {
	d := create(t, "localhost")
	leaver := must(d.AddUser("leaver", 30))
	old := leafOf(leaver)
	os.RemoveAll(leaver.Dir)
	want := func(acceptsOld bool) {
		t.Helper()
		d = must(Open(d.path))
		if accepts(d, "ssl.truststore.location", old) != acceptsOld {
			t.Errorf("old certificate accepted: want %t", acceptsOld)
		}
		if !accepts(d, "ssl.truststore.location", leafOf(d.user(Administrator))) || !accepts(d, "cluster.ssl.ca.file", leafOf(d.node(1))) {
			t.Error("the administrator or the node is locked out")
		}
	}
	if !must(d.AddAuthority()) || must(d.AddAuthority()) {
		t.Error("AddAuthority did not start a rotation exactly once")
	}
	wantError(t, d.DropAuthority(), "init renew")
	want(true)
	if renewed := must(d.Renew(30)); len(renewed) != 2 {
		t.Errorf("renewed %v", renewed)
	}
	want(true)
	require.NoError(t, d.DropAuthority())
	want(false)
}

func TestNoCertificateOutlastsItsAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		d := create(t, "localhost")
		time.Sleep((DaysMax - 1) * day)
		if h := must(d.AddUser("late", 30)); time.Until(h.Until) > 2*day || !h.Until.Equal(leafOf(h).NotAfter) {
			t.Errorf("it lasts until %v, and is said to until %v", leafOf(h).NotAfter, h.Until)
		}
		time.Sleep(2 * day)
		wantError(t, errorOf(d.AddUser("later", 30)), "init new-ca")
		must(d.AddAuthority())
		must(d.AddUser("later", 30))
	})
}

func TestPrometheusFollowsNewNodesAndAuthorities(t *testing.T) {
	d := create(t, "a.example")
	must(d.AddNode("2001:db8::1", 30))
	must(d.AddAuthority())
	files := privateFiles(t, d)
	for name, want := range map[string]string{
		"node1.yml": "- targets: [\"a.example:19092\"]\n", "node2.yml": "- targets: [\"[2001:db8::1]:19092\"]\n",
		NodesCAFile: files[d.node(1).File(NodesCAFile)], TokenFile: files[d.node(1).File(TokenFile)],
	} {
		if got := files[filepath.Join(d.path, prometheusDir, name)]; got != want || got == "" {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestADirectoryWithoutAFolderForPrometheusCanBeChanged(t *testing.T) {
	d := create(t, "localhost")
	folder := filepath.Join(d.path, prometheusDir)
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	must(d.AddNode("localhost", 30))
	must(d.AddAuthority())
	if _, err := os.Stat(folder); err == nil {
		t.Error("the folder is back, without its configuration")
	}
}
