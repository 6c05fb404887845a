package broker

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Several addresses are one listener: whoever connects to any of them is accepted.
func TestClusterPortOfSeveralAddresses(t *testing.T) {
	first, err := bindCluster(t.Context(), &config.Cluster{Bind: []string{"127.0.0.1:0", "127.0.0.2:0"}}, listenTCP(net.ListenConfig{}))
	require.NoError(t, err)
	both, ok := first.(*multiListener)
	if !ok {
		t.Fatalf("two addresses are a %T", first)
	}
	if both.Addr().String() != both.all[0].Addr().String() {
		t.Errorf("it says that it is at %s", both.Addr())
	}
	for range 2 {
		for _, one := range both.all {
			dialed, err := net.Dial("tcp", one.Addr().String())
			require.NoError(t, err)
			accepted, err := both.Accept()
			require.NoError(t, err)
			if accepted.RemoteAddr().String() != dialed.LocalAddr().String() {
				t.Errorf("accepted %s, and %s has dialed", accepted.RemoteAddr(), dialed.LocalAddr())
			}
			if err := errors.Join(accepted.Close(), dialed.Close()); err != nil {
				t.Error(err)
			}
		}
	}
	waiting := make(chan error, 1)
	go func() { _, err := both.Accept(); waiting <- err }()
	require.NoError(t, both.Close())
	if err := <-waiting; !errors.Is(err, net.ErrClosed) {
		t.Errorf("who waits is told %v", err)
	}
	if _, err := both.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("who comes afterwards is told %v", err)
	}
	if err := both.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed twice: %v", err)
	}
	for _, one := range both.all {
		if c, err := net.Dial("tcp", one.Addr().String()); err == nil {
			_ = c.Close()
			t.Errorf("%s is still open", one.Addr())
		}
	}
}

// A connection that comes while nobody accepts any more is hung up on.
func TestClusterPortHangsUpWhenItCloses(t *testing.T) {
	both, err := bindCluster(t.Context(), &config.Cluster{Bind: []string{"127.0.0.1:0", "127.0.0.2:0"}}, listenTCP(net.ListenConfig{}))
	require.NoError(t, err)
	dialed, err := net.Dial("tcp", both.Addr().String())
	require.NoError(t, err)
	require.NoError(t, both.Close())
	if n, err := dialed.Read(make([]byte, 1)); err == nil {
		t.Errorf("%d bytes came", n)
	}
	require.NoError(t, dialed.Close())
}

func TestClusterPortThatIsTaken(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.2:0")
	require.NoError(t, err)
	defer taken.Close()
	address := taken.Addr().String()
	_, err = bindCluster(t.Context(), &config.Cluster{Bind: []string{"127.0.0.1:0", address}}, listenTCP(net.ListenConfig{}))
	if err == nil || !strings.Contains(err.Error(), address) || !strings.Contains(err.Error(), "raft.addr") ||
		strings.Contains(err.Error(), "\n") {
		t.Errorf("refused with: %v", err)
	}
}

// The machine need not have every address, but for the first.
func TestClusterPortOfAddressesThatAreNotThere(t *testing.T) {
	l, err := bindCluster(t.Context(), &config.Cluster{Bind: []string{"127.0.0.1:0", "192.0.2.1:0"}}, listenTCP(net.ListenConfig{}))
	require.NoError(t, err)
	if _, several := l.(*multiListener); several {
		t.Error("an address of nobody's is listened at")
	}
	require.NoError(t, l.Close())
	if l, err := bindCluster(t.Context(), &config.Cluster{Bind: []string{"192.0.2.1:0"}}, listenTCP(net.ListenConfig{})); err == nil {
		_ = l.Close()
		t.Error("nothing is listened at, and nobody is told")
	}
}

func TestClusterPortReadsStoresOfKeytool(t *testing.T) {
	const stores = "../../security/certificate/testdata/stores/"
	opened := newCertificates(slog.New(slog.DiscardHandler))
	c := config.ClusterTLS{
		CertificateFile: stores + "keystore.jks", KeyFile: stores + "keystore.jks", CAFile: stores + "truststore.p12",
		StorePassword: "store-secret", KeyPassword: "key-sécret", CAPassword: "store-secret",
	}
	security, err := clusterTLS(&config.Cluster{TLS: &c}, opened)
	require.NoError(t, err)
	own, authorities := security.Current()
	if _, err := own[0].Leaf.Verify(x509.VerifyOptions{Roots: authorities, DNSName: "localhost",
		CurrentTime: own[0].Leaf.NotBefore}); err != nil {
		t.Error(err)
	}
	for setting, password := range map[string]*string{
		"cluster.ssl.keystore.password": &c.StorePassword, "cluster.ssl.key.password": &c.KeyPassword,
		"cluster.ssl.truststore.password": &c.CAPassword,
	} {
		right := *password
		*password = "wrong"
		if _, err := clusterTLS(&config.Cluster{TLS: &c}, opened); err == nil || !strings.Contains(err.Error(), setting) {
			t.Errorf("a wrong %s: %v", setting, err)
		}
		*password = right
	}
}

// A listener's truststore signs for clients too, so its signature alone makes nobody a node.
func TestClusterPortWithAListenersStoresRefusesClients(t *testing.T) {
	store := certificate.Source{File: "../../security/certificate/testdata/stores/keystore-pkcs12.jks", StorePassword: "store-secret"}
	stores := &config.NodeStores{Identity: certificate.Identity{Chain: store, Key: store}, Trust: store}
	security, err := clusterTLS(&config.Cluster{TLS: &config.ClusterTLS{Stores: stores}}, newCertificates(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	pair := certtest.NewAuthority(t, "ca").Issue(t, pkix.Name{CommonName: "client"})
	client, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	require.NoError(t, err)
	if security.Admit == nil || security.Admit(client.Leaf) == nil {
		t.Error("a client is taken for a node")
	}
}

func TestOtherNodesAreNotSentToAPublishedPort(t *testing.T) {
	machine, err := machineAddresses()
	require.NoError(t, err)
	for _, published := range []string{"127.0.0.1", "198.51.100.7"} {
		if got := ownHost(t.Context(), published, ":9192"); got != defaultHost(machine) {
			t.Errorf("for %s: %s", published, got)
		}
		if got := ownHost(t.Context(), published, "10.0.0.4:9192"); got != "10.0.0.4" {
			t.Errorf("for %s, at one address: %s", published, got)
		}
	}
}
