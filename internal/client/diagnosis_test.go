package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Open is pointed at real brokers, a web server and a closed port.
func TestOpenSaysWhatIsWrong(t *testing.T) {
	authority, another := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "another")
	pair := authority.Issue(t, pkix.Name{CommonName: "node"})
	keys := "ssl.keystore.location=" + certtest.Write(t, t.TempDir(), "node.pem", pair.Certificate, pair.Key)
	plain := brokertest.Start(t, t.TempDir()).Addr
	secured := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", keys).Addr
	strict := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", keys, "ssl.client.auth=required",
		"ssl.truststore.location="+certtest.Write(t, t.TempDir(), "ca.pem", authority.PEM)).Addr
	web := client.Listen(t, func(c net.Conn) {
		c.Read(make([]byte, 100))
		c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
	})
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	refused := gone.Addr().String()
	gone.Close()

	trusting, distrusting := &tls.Config{RootCAs: authority.Pool()}, &tls.Config{RootCAs: another.Pool()}
	f := func(secure *tls.Config, want string, servers ...string) {
		t.Helper()
		c, err := client.Open(brokertest.Context(t), client.Options{Servers: servers, TLS: secure})
		if err == nil {
			c.Close()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", servers, err, want)
		}
	}
	f(nil, "", plain)
	f(nil, "", refused, plain)
	f(trusting, "", secured)
	f(nil, "--bootstrap-servers "+refused+": nobody answers as a Kafka broker: connection refused: nothing listens there", refused)
	f(nil, "nobody answers as a Kafka broker: it closes connections that do not use TLS", secured)
	f(trusting, "it does not speak TLS", plain)
	f(distrusting, "its certificate is not trusted", secured)
	f(&tls.Config{RootCAs: authority.Pool(), Time: func() time.Time { return time.Now().AddDate(500, 0, 0) }}, "needs renewal", secured)
	f(&tls.Config{RootCAs: authority.Pool(), ServerName: "elsewhere.example"}, "its certificate is for another host", secured)
	f(trusting, "it requires a different client certificate", strict)
	f(nil, "a web server answers there", web)
	f(trusting, "it does not speak TLS", web)
	f(nil, refused+": connection refused: nothing listens there; is the broker running, and is this its port?; "+web+
		": a web server answers", refused, web)
}

func TestAServerThatDoesNotAnswer(t *testing.T) {
	silent := client.Listen(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	o := client.Options{Servers: []string{silent}}
	if err := o.Probe(ctx, silent); err == nil || !strings.HasPrefix(err.Error(), "it accepts connections, but does not answer") {
		t.Error(err)
	}
}

func TestInvalidAddressesAreRefused(t *testing.T) {
	if _, err := client.Open(t.Context(), client.Options{Servers: []string{"localhost:port"}}); err == nil ||
		!strings.HasPrefix(err.Error(), "--bootstrap-servers: ") {
		t.Error(err)
	}
}

// A server that hangs is passed over. Waiting for it would outlast the test's context.
func TestOpenPassesOverAServerThatHangs(t *testing.T) {
	silent := client.Listen(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	c, err := client.Open(ctx, client.Options{
		Servers: []string{silent, brokertest.Start(t, t.TempDir()).Addr, silent}, Timeout: time.Minute,
	})
	require.NoError(t, err)
	defer c.Close()
	for range 6 { // kgo takes nodes and seeds in turn
		if _, err := c.Request(ctx, kmsg.NewPtrMetadataRequest()); err != nil {
			t.Fatal(err)
		}
	}
}

// A node that has lost the quorum answers DescribeCluster, and may close the connection at Metadata.
func TestOpenNamesALostQuorum(t *testing.T) {
	isolated := client.Listen(t, func(c net.Conn) {
		defer c.Close()
		for {
			var size int32
			if binary.Read(c, binary.BigEndian, &size) != nil {
				return
			}
			request := make([]byte, size)
			io.ReadFull(c, request)
			var answer kmsg.Response
			switch kmsg.Key(binary.BigEndian.Uint16(request)) {
			case kmsg.ApiVersions:
				answer = &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
					{ApiKey: kmsg.Metadata.Int16(), MaxVersion: 9}, {ApiKey: kmsg.DescribeCluster.Int16()},
				}}
			case kmsg.DescribeCluster:
				described := new(kmsg.DescribeClusterResponse)
				nodeinfo.PutReport(described, &nodeinfo.Report{Node: 7, Led: true, Limited: true}) // no voter, so it names the last leader
				answer = described
			default:
				return
			}
			answer.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
			id := int32(binary.BigEndian.Uint32(request[4:]))
			body := answer.AppendTo(wire.AppendResponseHeader(nil, answer.Key(), answer.GetVersion(), id))
			c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
		}
	})
	_, err := client.Open(brokertest.Context(t), client.Options{Servers: []string{isolated}})
	if lost, ok := errors.AsType[*client.NoQuorumError](err); !ok || lost.Node != 7 ||
		health.Unreached(err).Status != health.Unavailable {
		t.Errorf("got %v", err)
	}
}
