package security

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/certs"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// InstallClusterTLS installs Kafka's tools, kcat and openssl.
func InstallClusterTLS(ctx context.Context, t *toolchain.Tools) error {
	return errors.Join(toolchain.InstallKafkaAndKcat(ctx, t), t.Need(ctx, "openssl", "openssl"))
}

// RunClusterTLS has three nodes authenticate each other with certificates from openssl.
func RunClusterTLS(s *harness.Suite) {
	dir, err := os.MkdirTemp("", "chronik-certificates-")
	defer os.RemoveAll(dir)
	s.Check("openssl makes certificates", func(c *harness.Check) {
		c.NoError(err)
		for _, ca := range []string{"ours", "another"} {
			certs.MakeCA(c, dir, ca)
			for id := 1; id <= cluster.Size; id++ {
				certs.MakeCertificate(c, dir, ca, harness.NodeName(id))
			}
		}
	})
	flags := func(ca string) func(int) []string {
		return func(id int) []string {
			key, certificate := certs.CertificateFiles(dir, ca, harness.NodeName(id))
			return []string{"-o", "cluster.ssl.certificate.file=" + certificate, "-o", "cluster.ssl.key.file=" + key,
				"-o", "cluster.ssl.ca.file=" + filepath.Join(dir, "ours.crt")}
		}
	}
	s.OnOwnNodes(flags("ours"), func(own *harness.OwnCluster) {
		topic := own.Topic("tls")
		var led cluster.Partition
		own.Check("records on three nodes", func(c *harness.Check) {
			led = own.CreateReplicated(c, topic)
			c.KcatProduce(topic, checks.Text(checks.Numbers(1, 100)))
			readFromEach(c, own, topic, 100)
		})
		own.Check("who is no node is turned away", func(c *harness.Check) {
			harness.RefusesKafkaClient(c, own.Node(1))
			refusesTLS(c, own.Node(1))
			key, certificate := certs.CertificateFiles(dir, "another", harness.NodeName(1))
			pair, err := tls.LoadX509KeyPair(certificate, key)
			c.NoError(err)
			refusesTLS(c, own.Node(1), pair)
		})
		own.Check("a leader is killed and comes back", func(c *harness.Check) {
			c.NoError(own.Node(led.Leader).Kill())
			own.AwaitShrunkISR(c, topic, harness.OtherNodes(led.Leader)...)
			c.KcatProduce(topic, checks.Text(checks.Numbers(101, 200)))
			c.NoError(own.Start(c.Ctx, led.Leader))
			own.AwaitFullISR(c, topic)
			readFromEach(c, own, topic, 200)
		})
		own.Check("a node with a certificate of another CA is not let in, and says so", func(c *harness.Check) {
			strange := own.Node(3)
			c.StopNodes(strange)
			own.AwaitShrunkISR(c, topic, 1, 2)
			strange.Configure(flags("another")(3)...)
			from := len(c.ReadLog(strange))
			c.NoError(strange.Start())
			says := regexp.MustCompile(`(?m)^.*(certificate|unknown authority).*$`)
			c.Eventually(func() error {
				return harness.ErrorUnless(says.MatchString(c.ReadLog(strange)[from:]), "node 3 does not mention its certificate")
			})
			own.AwaitShrunkISR(c, topic, 1, 2)
			c.StopNodes(strange)
			c.Lacks(c.ReadLog(strange)[from:], "chronik is ready")
			strange.Configure(flags("ours")(3)...)
			c.NoError(own.Start(c.Ctx, 3))
			own.AwaitFullISR(c, topic)
		})
	})
}

// readFromEach reads a topic once with each node as the only bootstrap server.
func readFromEach(c *harness.Check, own *harness.OwnCluster, topic string, count int) {
	for _, addr := range own.Addrs() {
		out := c.Exec(command.Line{Name: "kcat -b " + addr,
			Args: []string{c.Tools.Kcat, "-b", addr, "-C", "-t", topic, "-o", "beginning", "-e", "-q"}})
		c.Equal("records through "+addr, out, checks.Text(checks.Numbers(1, count)))
	}
}

// refusesTLS checks that a TLS client with these certificates is not accepted.
func refusesTLS(c *harness.Check, n *cluster.Node, certificates ...tls.Certificate) {
	conn, err := tls.Dial("tcp", n.ClusterAddr, &tls.Config{InsecureSkipVerify: true, Certificates: certificates})
	if err != nil {
		return // with TLS 1.2 it learns so
	}
	defer conn.Close()
	c.NoError(conn.SetDeadline(time.Now().Add(harness.DisconnectTimeout)))
	harness.ExpectDisconnect(c, conn)
}
