package interop

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

func installClusterTLS(ctx context.Context, t *tools) error {
	return errors.Join(installKafkaAndKcat(ctx, t), t.Need(ctx, "openssl", "openssl"))
}

// runClusterTLS has three nodes authenticate each other with certificates from openssl.
func runClusterTLS(s *suiteRun) {
	dir, err := os.MkdirTemp("", "chronik-certificates-")
	defer os.RemoveAll(dir)
	s.check("openssl makes certificates", func(c *check) {
		c.NoError(err)
		for _, ca := range []string{"ours", "another"} {
			makeCA(c, dir, ca)
			for id := 1; id <= cluster.Size; id++ {
				makeCertificate(c, dir, ca, nodeName(id))
			}
		}
	})
	flags := func(ca string) func(int) []string {
		return func(id int) []string {
			key, certificate := certificateFiles(dir, ca, nodeName(id))
			return []string{"-o", "cluster.ssl.certificate.file=" + certificate, "-o", "cluster.ssl.key.file=" + key,
				"-o", "cluster.ssl.ca.file=" + filepath.Join(dir, "ours.crt")}
		}
	}
	s.onOwnNodes(flags("ours"), func(own *ownCluster) {
		topic := own.topic("tls")
		var led cluster.Partition
		own.check("records on three nodes", func(c *check) {
			led = own.createReplicated(c, topic)
			c.kcatProduce(topic, text(numbers(1, 100)))
			readFromEach(c, own, topic, 100)
		})
		own.check("who is no node is turned away", func(c *check) {
			refusesKafkaClient(c, own.Node(1))
			refusesTLS(c, own.Node(1))
			key, certificate := certificateFiles(dir, "another", nodeName(1))
			pair, err := tls.LoadX509KeyPair(certificate, key)
			c.NoError(err)
			refusesTLS(c, own.Node(1), pair)
		})
		own.check("a leader is killed and comes back", func(c *check) {
			c.NoError(own.Node(led.Leader).Kill())
			own.awaitShrunkISR(c, topic, otherNodes(led.Leader)...)
			c.kcatProduce(topic, text(numbers(101, 200)))
			c.NoError(own.Start(c.Ctx, led.Leader))
			own.awaitFullISR(c, topic)
			readFromEach(c, own, topic, 200)
		})
		own.check("a node with a certificate of another CA is not let in, and says so", func(c *check) {
			strange := own.Node(3)
			c.stop(strange)
			own.awaitShrunkISR(c, topic, 1, 2)
			strange.Configure(flags("another")(3)...)
			from := len(c.log(strange))
			c.NoError(strange.Start())
			says := regexp.MustCompile(`(?m)^.*(certificate|unknown authority).*$`)
			c.eventually(func() error {
				return errorUnless(says.MatchString(c.log(strange)[from:]), "node 3 does not mention its certificate")
			})
			own.awaitShrunkISR(c, topic, 1, 2)
			c.stop(strange)
			c.Lacks(c.log(strange)[from:], "chronik is ready")
			strange.Configure(flags("ours")(3)...)
			c.NoError(own.Start(c.Ctx, 3))
			own.awaitFullISR(c, topic)
		})
	})
}

// readFromEach reads a topic once with each node as the only bootstrap server.
func readFromEach(c *check, own *ownCluster, topic string, count int) {
	for _, addr := range own.Addrs() {
		out := c.Exec(line{Name: "kcat -b " + addr,
			Args: []string{c.tools.kcat, "-b", addr, "-C", "-t", topic, "-o", "beginning", "-e", "-q"}})
		c.Equal("records through "+addr, out, text(numbers(1, count)))
	}
}

// refusesTLS checks that a TLS client with these certificates is not accepted.
func refusesTLS(c *check, n *cluster.Node, certificates ...tls.Certificate) {
	conn, err := tls.Dial("tcp", n.ClusterAddr, &tls.Config{InsecureSkipVerify: true, Certificates: certificates})
	if err != nil {
		return // with TLS 1.2 it learns so
	}
	defer conn.Close()
	c.NoError(conn.SetDeadline(time.Now().Add(disconnectMax)))
	expectDisconnect(c, conn)
}
