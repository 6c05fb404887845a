package security

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/certs"
)

// clientTLS is a directory of certificates and settings: of nodes, of clients that have
// a certificate (alice), none (anybody), or one of another authority's (stranger).
type clientTLS struct{ dir string }

// RunClientTLS connects clients to three nodes over TLS, with certificates from openssl and Kafka's settings in
// server.properties. Client certificates are first requested, and then required.
func RunClientTLS(s *harness.Suite) {
	dir, err := os.MkdirTemp("", "chronik-certificates-")
	defer os.RemoveAll(dir)
	files := clientTLS{dir}
	ready := s.Check("openssl makes certificates", func(c *harness.Check) {
		c.NoError(err)
		files.make(c)
	})
	if !ready {
		return
	}
	for _, auth := range []string{"requested", "required"} {
		var nodes *cluster.Cluster
		s.Check("three nodes start, certificates of clients "+auth, func(c *harness.Check) {
			var err error
			nodes, err = harness.StartCluster(c.Ctx, c.Options, func(id int) []string {
				return []string{"--config", files.server(c, id, auth)}
			})
			c.NoError(err)
		})
		if nodes == nil {
			return
		}
		over := s.OnCluster(nodes)
		speaksTLS(over, files, "alice", auth)
		if auth == "requested" {
			speaksTLS(over, files, "anybody", auth)
		} else {
			refuses(over, files, "anybody", auth)
			// Only here: if certificates are optional, Java sends none from a CA that the broker has not named.
			refuses(over, files, "stranger", auth)
		}
		over.StopsCleanly(nodes)
		if err := nodes.Close(s.Options.Keep); err != nil {
			fmt.Fprintln(os.Stderr, "interop:", err)
		}
	}
}

// make makes all files that do not depend on a run.
func (f clientTLS) make(c *harness.Check) {
	for ca, names := range map[string][]string{"ours": {harness.NodeName(1), harness.NodeName(2), harness.NodeName(3), "alice"}, "another": {"stranger"}} {
		certs.MakeCA(c, f.dir, ca)
		for _, name := range names {
			certs.MakeCertificate(c, f.dir, ca, name)
			key, certificate := certs.CertificateFiles(f.dir, ca, name)
			if name == harness.NodeName(2) { // no client's: Java 17 opens none that openssl makes without being told how
				certs.OpenSSL(c, "pkcs8", "-topk8", "-in", key, "-out", key+".encrypted", "-passout", "pass:"+certs.KeyPassword)
				key += ".encrypted"
			}
			f.write(c, name+".pem", c.ReadFile(key)+c.ReadFile(certificate))
		}
	}
	trust := "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + f.path("ours.crt") + "\n"
	keystore := "ssl.keystore.type=PEM\nssl.keystore.location="
	f.write(c, "anybody.properties", trust)
	f.write(c, "alice.properties", trust+keystore+f.path("alice.pem")+"\n")
	f.write(c, "stranger.properties", trust+keystore+f.path("stranger.pem")+"\n")
}

// server writes a node's settings. The port flag overrides the port in the file.
func (f clientTLS) server(c *harness.Check, id int, auth string) string {
	password := ""
	if id == 2 {
		password = "ssl.key.password=" + certs.KeyPassword + "\n"
	}
	return f.write(c, harness.NodeName(id)+".properties",
		password+"listeners=SSL://:9093\nssl.keystore.type=PEM\nssl.keystore.location="+f.path(harness.NodeName(id)+".pem")+
			"\nssl.truststore.type=PEM\nssl.truststore.location="+f.path("ours.crt")+"\nssl.client.auth="+auth+"\n")
}

func (f clientTLS) path(name string) string { return filepath.Join(f.dir, name) }

func (f clientTLS) write(c *harness.Check, name, text string) string {
	return c.WriteFile(f.path(name), text)
}

// command returns a client's TLS options for Kafka's tools.
func (f clientTLS) command(who string) []string {
	return []string{"--command-config", f.path(who + ".properties")}
}

func (f clientTLS) kcat(who string) []string {
	args := []string{"-X", "security.protocol=SSL", "-X", "ssl.ca.location=" + f.path("ours.crt")}
	if who != "anybody" {
		args = append(args, "-X", "ssl.certificate.location="+f.path(who+".pem"), "-X", "ssl.key.location="+f.path(who+".pem"))
	}
	return args
}

// speaksTLS checks that a client is served, with Kafka's tools and with kcat.
func speaksTLS(s *harness.Suite, f clientTLS, who, auth string) {
	topic := s.Topic(auth + "-" + who)
	s.Check("certificates "+auth+": Kafka's tools as "+who, func(c *harness.Check) {
		c.CreateTopic(topic, append([]string{"--partitions", "3", "--replication-factor", "3"}, f.command(who)...)...)
		c.Produce(topic, checks.Text(checks.Numbers(1, 100)), f.command(who)...)
		c.SameLines(c.Consume(topic, "100", f.command(who)...), checks.Numbers(1, 100)...)
		c.Matches(c.Kafka("consumer-groups", append([]string{"--list"}, f.command(who)...)...), `console-consumer-`)
	})
	s.Check("certificates "+auth+": kcat as "+who, func(c *harness.Check) {
		c.KcatProduce(topic, checks.Text(checks.Numbers(101, 200)), f.kcat(who)...)
		c.SameLines(c.KcatConsume(topic, f.kcat(who)...), checks.Numbers(1, 200)...)
		for addr := range strings.SplitSeq(c.Broker.Addr, ",") {
			c.Matches(c.Kcat("", append(f.kcat(who), "-L")...), `^ +broker \d+ at `+strings.ReplaceAll(addr, ".", `\.`)+`\b`)
		}
	})
}

// refuses checks that a client is refused with a TLS error.
func refuses(s *harness.Suite, f clientTLS, who, auth string) {
	s.Check("certificates "+auth+": "+who+" is refused", func(c *harness.Check) {
		c.Matches(c.KafkaFails("topics", append([]string{"--list"}, f.command(who)...)...),
			`SslAuthenticationException|SSLHandshakeException`)
		c.Matches(c.Fails(command.Line{Name: "kcat as " + who,
			Args: append([]string{c.Tools.Kcat, "-b", c.Broker.Addr, "-L", "-m", "5"}, f.kcat(who)...)}), `(?i)ssl|certificate`)
	})
}
