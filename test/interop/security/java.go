package security

import (
	"regexp"

	"github.com/chronik/chronik/test/interop/harness"
)

// javaChecks cover what is tested with the Java client only.
func (g *securedCluster) javaChecks() {
	g.Check("Java by PLAIN", func(c *harness.Check) {
		who := loginOf("plain", byPlain)
		g.createUser(c, who, 3)
		g.roundTrip(c, g.byJava, who, who.User)
		g.byJava(c, g.task(who.withWrongPassword(), "produce",
			who.User)).Fails(`SaslAuthenticationException: .*Invalid username or password`)
	})
	g.Check("Java by a certificate, whose subject a rule maps to the user", func(c *harness.Check) {
		who := login{User: "billing", listener: "SSL"}
		g.createUser(c, who, 3)
		g.roundTrip(c, g.byJava, who, who.User)
		g.byJava(c, g.task(who, "produce", "foreign")).Fails(`TopicAuthorizationException`)
	})
	g.Check("Java by a delegation token, from its creation to its end", g.delegates)
	g.Check("Java with transactions", g.transacts)
	g.Check("Java authenticates anew under load, and loses no record", func(c *harness.Check) {
		who := loginOf("brief", bySCRAM512)
		who.listener = "SASL_PLAINTEXT"
		g.createUser(c, who, 3)
		g.byJava(c, g.task(who, "reauthenticate", who.User)).Succeeds(
			`^producer failed-reauthentication-total 0$`, `^producer successful-reauthentication-total [1-9]`,
			`^consumer failed-reauthentication-total 0$`, `^consumer successful-reauthentication-total [1-9]`)
	})
	g.Check("Java is throttled by its user's quota, and not by another's", g.isThrottled)
}

func (g *securedCluster) delegates(c *harness.Check) {
	const create = "delegation-tokens --create --max-life-time-period -1"
	owner, renewer, other := loginOf("owner", bySCRAM256), loginOf("renewer", bySCRAM256), loginOf("plain", byPlain)
	g.admin(c, renewer.createCommand()).Succeeds()
	g.createUser(c, owner, 3)
	row := `^(\S+) +(\S+) +User:owner +User:owner +\[User:renewer\]`
	made := regexp.MustCompile("(?m)" + row).FindStringSubmatch(g.as(c, owner, create+" --renewer-principal User:renewer").Succeeds(row))
	token := loginOf(made[1], bySCRAM512)
	token.Password, token.delegated = made[2], true
	g.awaitMetadata(c)

	g.roundTrip(c, g.byJava, token, owner.User)
	g.byJava(c, g.task(token, "produce", "foreign")).Fails(`TopicAuthorizationException`)
	g.as(c, token, create).Fails(`UnsupportedByAuthenticationException`)
	g.as(c, renewer, "delegation-tokens --describe --owner-principal User:owner").Succeeds(`tokens : 1$`, regexp.QuoteMeta(made[0]))
	g.as(c, other, "delegation-tokens --describe --owner-principal User:owner").Succeeds(`tokens : 0$`)

	renew := "delegation-tokens --renew --renew-time-period 3600000 --hmac " + token.Password
	g.as(c, other, renew).Fails(`DelegationTokenOwnerMismatchException`)
	g.as(c, renewer, renew).Succeeds(`^Completed renew operation`)
	g.as(c, owner, "delegation-tokens --expire --expiry-time-period -1 --hmac "+token.Password).Succeeds(`^Completed expire operation`)
	g.awaitMetadata(c)
	g.byJava(c, g.task(token, "produce", owner.User)).Fails(`SaslAuthenticationException`)
	g.as(c, renewer, renew).Fails(`DelegationTokenNotFoundException`)

	g.as(c, other, create+" --owner-principal User:owner").Fails(`DelegationTokenAuthorizationException`)
	g.change(c, other.grantCommand("CreateTokens", "--user-principal User:owner"))
	g.as(c, other, create+" --owner-principal User:owner").Succeeds(` User:owner +User:plain +\[\]`)
}

func (g *securedCluster) transacts(c *harness.Check) {
	who := loginOf("copier", bySCRAM512)
	g.createUser(c, who, 3)
	g.byJava(c, g.task(who, "produce", "copier")).Succeeds()
	g.byJava(c, g.task(who, "copy", "copier")).Fails(`TransactionalIdAuthorizationException`)
	g.admin(c, who.grantCommand("Write", "--transactional-id copier --topic copier-copy")).Succeeds()
	g.CreateTopics(c, 3, "copier-copy")
	g.byJava(c, g.task(who, "copy", "copier")).Succeeds()
	hasRecords(c, g.byJava(c, g.task(loginOf("admin", byPlain), "consume", "copier-copy")).Succeeds())
	g.hasCommitted(c, "copier")
}

func (g *securedCluster) isThrottled(c *harness.Check) {
	g.change(c, "configs --alter --user limited --add-config producer_byte_rate=10000,consumer_byte_rate=10000")
	for user, millis := range map[string]string{"limited": `[1-9]\d*$`, "unlimited": `0$`} {
		who := loginOf(user, bySCRAM512)
		g.createUser(c, who, 1)
		e := g.task(who, "throttle", user)
		e.Count = 30 // kilobytes: one batch of them is more than the quota saves up
		g.byJava(c, e).Succeeds(`^producer produce-throttle-time-max `+millis, `^consumer fetch-throttle-time-max `+millis)
	}
}
