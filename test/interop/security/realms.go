package security

import (
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/security/sasl/kerberos"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// withConf gives a command a krb5.conf of its own, which has the KDCs, these lines, and no [domain_realm].
func (g *kerberosSite) withConf(c *harness.Check, l command.Line, lines string) command.Line {
	_, realms, _ := strings.Cut(c.ReadFile(g.kdc.conf), "[realms]")
	text := "[libdefaults]\ndns_lookup_kdc = false\nclockskew = 0:05:00\n" + lines + "\n[realms]" + realms
	l.Env = append(l.Env, "KRB5_CONFIG="+c.WriteFile(g.kdc.path("client.conf"), text))
	return l
}

func (g *kerberosSite) findsRealm(c *harness.Check) {
	far := func(lines string) command.Line {
		return g.withConf(c, g.listTopics(c, g.fileOf(c, farPrincipal)), lines)
	}
	c.Matches(c.Exec(far("default_realm = "+brokersRealm)), `\bvisitor\b`)
	c.Matches(c.Fails(far("default_realm = "+farRealm)), `S_PRINCIPAL_UNKNOWN`)
	c.Matches(c.Fails(far("default_realm = NONE.TEST")), `no way to the realm "NONE.TEST"`)
}

// isReferred gets tickets for a host that only the KDC's [domain_realm] knows. It logs in without a node, since the KDC
// refers only for names with a dot, which do not resolve here.
func (g *kerberosSite) isReferred(c *harness.Check) {
	const host = "a" + referredDomain
	rules, err := kerberos.ParseRules([]string{"RULE:[1:$1]"}, brokersRealm)
	c.NoError(err)
	node := kerberos.Acceptor{Keytab: g.kdc.add(c, "kafka/"+host+"@"+brokersRealm), Service: "kafka", Rules: rules, ClockSkew: time.Minute}
	conf, err := kerberos.ReadConf(g.kdc.conf)
	c.NoError(err)
	conf.DefaultRealm, conf.Realms = "", nil
	for _, principal := range []string{unruledStranger, farPrincipal} {
		name, err := kerberos.ParseName(principal, "")
		c.NoError(err)
		i := &kerberos.Initiator{Conf: conf, Service: "kafka", Client: &name,
			Keys: func() ([]kerberos.Key, error) { return kerberos.ReadKeys(g.keytabs[principal], name) }}
		_, token, err := i.Start(c.Ctx, host)
		c.NoError(err)
		accepted, err := node.Accept(token, new(kerberos.Replays))
		c.NoError(err)
		c.SameLines(accepted.Client, principal)
	}
}

func (g *kerberosSite) prefersCache(c *harness.Check) {
	both := func(options string) command.Line {
		return g.listTopics(c, g.clientFile(c,
			"com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true useKeyTab=true "+options+";"))
	}
	own := fmt.Sprintf(`keyTab="%s" principal="own"`, g.keytabs[ownPrincipal])
	g.kinit(c, kcatPrincipal)
	c.Matches(c.Exec(both("")), `\bkcat\b`)
	c.Matches(c.Exec(both(`keyTab="none" principal="kcat"`)), `\bkcat\b`)
	c.Matches(c.Exec(both(own)), `\bown\b`)
	c.Exec(g.kdc.program(c, "bin/kdestroy"))
	c.Matches(c.Exec(both(own)), `\bown\b`)
	c.Matches(c.Fails(both(`keyTab="none" principal="kcat"`)), `the keytab: open none.*no ticket cache`)
}

// triesKeys puts keys that the KDC does not have before and after the right ones, all of one version.
func (g *kerberosSite) triesKeys(c *harness.Check) {
	const name = "own/again@" + brokersRealm
	keytab := g.kdc.path("again.keytab")
	for _, password := range []string{"before", "right", "after"} {
		g.kdc.admin(c, brokersRealm, "addprinc -pw "+password+" "+name, "ktadd -norandkey -k "+keytab+" "+name, "delprinc -force "+name)
	}
	login := g.listTopics(c, g.clientFile(c, krb5Module(keytab, name)))
	g.kdc.admin(c, brokersRealm, "addprinc -pw right "+name)
	c.Matches(c.Exec(login), `\bown\b`)
	g.kdc.admin(c, brokersRealm, "modprinc -requires_preauth "+name, "modprinc -requires_preauth "+brokerPrincipal)
	c.Matches(c.Exec(login), `\bown\b`)
	g.kdc.admin(c, brokersRealm, "modprinc +requires_preauth "+brokerPrincipal, "cpw -pw other "+name)
	c.Matches(c.Fails(login), `is the keytab outdated`)
}

// staysApproved needs the keys with SHA-2 that rotates has left.
func (g *kerberosSite) staysApproved(c *harness.Check) {
	const only = "GODEBUG=fips140=only"
	approved := func(l command.Line) command.Line {
		l.Env = append(l.Env, only)
		return l
	}
	c.Matches(c.Fails(approved(g.listTopics(c, g.fileOf(c, kcatPrincipal)))), `has no AES \(with `+only)

	g.kdc.admin(c, brokersRealm, "setstr krbtgt/"+brokersRealm+" session_enctypes aes256-sha2,aes256-cts")
	open, secured := c.FreeAddress(harness.Loopback), c.FreeAddress("localhost")
	node := g.nodes.AddProgram(open, append(g.nodeEnv(), only), c.ServerPath(), "-o", "log.dirs=approved",
		"-o", "listeners=PLAINTEXT://"+open+",SASL_PLAINTEXT://"+secured, "-o", "admin.addr="+c.FreeAddress(harness.Loopback))
	c.NoError(g.nodes.Start(c.Ctx, node.ID))
	c.Exec(approved(g.chronik(c, "-b", secured, "--command-config", g.fileOf(c, ownPrincipal), "topic", "create", "approved")))
}
