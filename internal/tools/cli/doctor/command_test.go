package doctor

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
)

// These tests need more than a script has: certificates, old clients and strange servers.

// expect runs the doctor against a broker, and checks its exit code and its Nagios output.
func expect(t *testing.T, b *brokertest.Broker, args []string, code int, patterns ...string) {
	t.Helper()
	expectText(t, b, append([]string{"--nagios", "--skip", "host"}, args...), code, patterns...)
}

func expectText(t *testing.T, b *brokertest.Broker, args []string, code int, patterns ...string) {
	t.Helper()
	var out strings.Builder
	env, root := &cli.Env{Out: &out, Err: t.Output()}, &cobra.Command{Use: "chronik"}
	env.AddFlags(root)
	root.AddCommand(Command(env))
	if got := env.Run(t.Context(), root, append([]string{"doctor", "-b", b.Addr}, args...)); got != code {
		t.Errorf("exit code %d:\n%s", got, &out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Errorf("no %#q in\n%s", pattern, &out)
		}
	}
}

func TestOldAndRefusedClientsAreNamed(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	expect(t, b, nil, 0, `^CHRONIK OK - \d+ checks: \d+ ok, 7 skipped \| critical=0 warning=0 unchecked=0 note=0 ok=\d+ skipped=7\n$`)
	raw := b.Raw(t)
	raw.Ask(&kmsg.FetchRequest{Version: 4, ReplicaID: -1})
	expect(t, b, nil, 0, `note cluster.clients: node 1: .* Fetch v4`)
	raw.Send(kmsg.NewRequestFormatter(kmsg.FormatterClientID("old|app\n")).AppendRequest(nil, &kmsg.ProduceRequest{Version: 2}, 1))
	raw.Closed()
	expect(t, b, nil, 1, `^CHRONIK WARNING - .* client "old/app\\+n" at \S+ \(Produce v2\)`)
}

func TestAdvertisedAddressesAreTried(t *testing.T) {
	f := func(address, pattern string) {
		t.Helper()
		own := "127.0.0.1:" + brokertest.FreePort(t)
		b := brokertest.Start(t, t.TempDir(), "listeners=PLAINTEXT://"+own, "advertised.listeners=PLAINTEXT://"+address, "admin.addr=none")
		b.Addr = own
		expect(t, b, nil, 2, "^CHRONIK CRITICAL - node 1: the advertised address "+address+pattern)
	}
	f(brokertest.Start(t, t.TempDir()).Addr, " leads to another cluster")
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	f(web.Listener.Addr().String(), " cannot be used from here")
}

func TestWhatACLsHideIsUnchecked(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	expect(t, b, nil, 3, `^CHRONIK UNKNOWN`, `ACLs may hide topics`, `unchecked cluster.voters`,
		`settings were not read: CLUSTER_AUTHORIZATION_FAILED`)
	expectText(t, b, nil, 3, `^CHECK.*\n(\S+ +ok .*\n)+\n\d+ of the checks .* lack of rights: .*DESCRIBE on the cluster.*\nNo problem .*\n$`)
	// An admin listener that fails is no matter of rights.
	expectText(t, b, []string{"--admin", "http://127.0.0.1:" + brokertest.FreePort(t)}, 3, `UNCHECKED node \d+: /debug/host`, `\n\d+ checks: `)
}

func TestANodeThatKeepsItsDebugPagesIsAskedOverKafka(t *testing.T) {
	closed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer closed.Close()
	expect(t, brokertest.Start(t, t.TempDir()), []string{"--admin", closed.URL}, 0, ` unchecked=0 `)
}

// writeExpiringCertificate writes a self-signed certificate that expires in days, and its key.
func writeExpiringCertificate(t *testing.T, days int) (path string) {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: "old"}, DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(0, 0, days),
	}
	public, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	require.NoError(t, err)
	private, _ := x509.MarshalPKCS8PrivateKey(key)
	return certtest.Write(t, t.TempDir(), "keystore.pem",
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
}

func TestCertificatesThatExpireAreFound(t *testing.T) {
	soon, sooner := writeExpiringCertificate(t, 20), writeExpiringCertificate(t, 2)
	args := []string{"--command-config", certtest.Write(t, t.TempDir(), "client.properties",
		fmt.Sprintf("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=%s\n", soon))}
	secured := func(more ...string) *brokertest.Broker {
		return brokertest.Start(t, t.TempDir(),
			append(more, "listeners=SSL://localhost:0", "ssl.keystore.type=PEM", "ssl.keystore.location="+soon)...)
	}
	// Without an admin listener, as with Kafka, the TLS handshake still shows the certificate.
	expect(t, secured("admin.addr=none"), args, 1, `warning .* CN=old of the listener expires`, `unchecked .*cluster.certificates`)
	expect(t, secured("admin.ssl.keystore.location="+soon), args, 1, `warning .* of listener SSL expires`,
		`warning .* of the admin listener expires`)
	c := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, "cluster.ssl.certificate.file="+sooner,
		"cluster.ssl.key.file="+sooner, "cluster.ssl.ca.file="+sooner)
	expect(t, c.Nodes[0], nil, 2, `critical cluster.certificates: .* of the cluster port expires`)
}

func TestAServerThatHangsHidesNoOtherNode(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	b := brokertest.Start(t, t.TempDir())
	b.Addr = silent.Addr().String() + "," + b.Addr
	expect(t, b, nil, 0, `checks: \d+ ok, 7 skipped`)
}
