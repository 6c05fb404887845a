package security

import (
	"encoding/asn1"
	"encoding/binary"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// answers reports whether the node answers a first token.
func (g *kerberosSite) answers(c *harness.Check, token []byte) bool {
	conn, err := net.Dial("tcp", g.node.SecureAddr)
	c.NoError(err)
	defer conn.Close()
	c.NoError(conn.SetDeadline(time.Now().Add(harness.PropagationTimeout)))
	_, err = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(token))), token...))
	c.NoError(err)
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}

// optionsOf reads a client's file in this process, whose environment does not name the KDC's krb5.conf.
func (g *kerberosSite) optionsOf(c *harness.Check, file string) client.Options {
	settings, err := client.ReadSettings(file)
	c.NoError(err)
	settings["sasl.kerberos.config.location"] = g.kdc.conf
	o, err := client.OptionsOf(settings)
	c.NoError(err)
	return o
}

func (g *kerberosSite) refuses(c *harness.Check) {
	refused := func(token []byte, reason string) {
		c.Equal("answered", g.answers(c, token), false)
		g.logs(c, "audit.log", reason) // the node's log has only the first of a burst
	}
	tokenFor := func(host string) []byte {
		_, token, err := g.optionsOf(c, g.fileOf(c, ownPrincipal)).SASL.Authenticate(c.Ctx, host)
		c.NoError(err)
		return token
	}
	valid := tokenFor("localhost")
	c.Equal("answered", g.answers(c, valid), true)
	refused(valid, `the request is a replay`)
	refused(g.expiredToken(c), `the ticket has expired at `)
	g.kdc.add(c, "kafka/other@"+brokersRealm)
	refused(tokenFor("other"), `the ticket is for .*kafka/other@.*the listener is `+brokerPrincipal)
	g.kdc.admin(c, brokersRealm, "cpw -randkey "+brokerPrincipal)
	refused(tokenFor("localhost"), `the ticket has key version 3, and version 2 of .* does not decrypt it`)
}

// expiredToken has a ticket as the KDC would have issued it yesterday. Waiting for one would take the five minutes by which
// clocks may differ.
func (g *kerberosSite) expiredToken(c *harness.Check) []byte {
	keys, err := keytab.Load(g.keytabs[brokerPrincipal])
	c.NoError(err)
	own, yesterday := types.NewPrincipalName(1, "own"), time.Now().UTC().Add(-24*time.Hour)
	ticket, key, err := messages.NewTicket(own, brokersRealm, types.NewPrincipalName(1, "kafka/localhost"), brokersRealm, types.NewKrbFlags(),
		keys, etypeID.AES256_CTS_HMAC_SHA1_96, 2, yesterday, yesterday, yesterday.Add(time.Hour), yesterday.Add(time.Hour))
	c.NoError(err)
	proof, err := types.NewAuthenticator(brokersRealm, own)
	c.NoError(err)
	proof.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: make([]byte, 24)}
	request, err := messages.NewAPReq(ticket, key, proof)
	c.NoError(err)
	message, err := request.Marshal()
	c.NoError(err)
	const header = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00" // Kerberos' OID, and the kind of token
	token, err := asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: append([]byte(header), message...)})
	c.NoError(err)
	return token
}

// renews logs in again after the ticket in the cache has ended.
func (g *kerberosSite) renews(c *harness.Check) {
	const lifetime = 20 * time.Second
	g.kinit(c, ownPrincipal, "-l", lifetime.String(), "-r", "1h")
	file := g.clientFile(c, `a.Krb5LoginModule required useTicketCache=true ticketCache="`+g.kdc.path("cache")+`";`)
	login := g.optionsOf(c, file).SASL
	for _, pause := range []time.Duration{0, lifetime + time.Second} {
		c.NoError(retry.Sleep(c.Ctx, pause))
		_, token, err := login.Authenticate(c.Ctx, "localhost")
		c.NoError(err)
		c.Equal("answered", g.answers(c, token), true)
	}
	c.Matches(c.Fails(g.listTopics(c, file)), `have expired; run kinit`)
}

// mirrors copies a topic from a Kafka whose brokers use GSSAPI among themselves too.
func (g *kerberosSite) mirrors(c *harness.Check) {
	source, err := cluster.Bare()
	c.NoError(err)
	defer source.Close(g.Options.Keep)
	address, controller := c.FreeAddress("localhost"), c.FreeAddress(harness.Loopback)
	file := c.WriteSettings(filepath.Join(source.Dir, "server.properties"), []string{
		"process.roles=broker,controller", "node.id=1", "log.dirs=" + filepath.Join(source.Dir, "data"), "controller.listener.names=CONTROLLER",
		"listeners=SASL_PLAINTEXT://" + address + ",CONTROLLER://" + controller, "controller.quorum.voters=1@" + controller,
		"listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "security.inter.broker.protocol=SASL_PLAINTEXT",
		"sasl.kerberos.service.name=kafka", "offsets.topic.replication.factor=1", "log.cleaner.enable=false",
		"listener.name.sasl_plaintext.gssapi.sasl.jaas.config=" + krb5Module(g.keytabs[brokerPrincipal], brokerPrincipal),
	})
	c.Exec(c.Tools.Kafka.Format("a2VyYmVyb3MtaW50ZXJvcA", file))
	source.AddProgram(address, nil, append(c.Tools.Kafka.Java("512m"), "-Djava.security.krb5.conf="+g.kdc.conf, "kafka.Kafka", file)...)
	c.NoError(source.Start(c.Ctx, 1))

	login := g.fileOf(c, ownPrincipal)
	c.Exec(g.chronik(c, "-b", address, "--command-config", login, "--timeout", "60s", "topic", "create", "moved"))
	produce := g.chronik(c, "-b", address, "--command-config", login, "topic", "produce", "moved")
	produce.Stdin = "before\n"
	c.Exec(produce)
	c.Exec(g.chronik(c, "-b", g.node.Addr, "mirror", "create", "old", "--source", address, "--source-config", login))
	c.NoError(os.Remove(g.keytabs[ownPrincipal])) // the node has the keys
	c.StopNodes(g.node)
	c.NoError(g.nodes.Start(c.Ctx, 1))
	c.Within(2*harness.PropagationTimeout, 200*time.Millisecond, func() error {
		copied := c.AnyCode(command.Line{Args: []string{c.Tools.Kcat, "-b", g.node.Addr, "-C", "-e", "-q", "-t", "moved"}})
		return harness.ErrorUnless(copied.Stdout == "before\n", "the copy has %q", copied.All())
	})
}
