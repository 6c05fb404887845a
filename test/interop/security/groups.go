package security

import "github.com/chronik/chronik/test/interop/harness"

// obeysGroups grants rights to groups with kafka-acls. One member is listed, and another has them in its token's scope.
func (g *securedCluster) obeysGroups(c *harness.Check) {
	listed, claiming := loginOf("gina", bySCRAM256), loginOf("hugo", byOAuth)
	claiming.TokenURL, claiming.scope = g.issuer.TokenURL, "team guests"
	const denial = "--deny-principal Group:guests --topic team-closed"
	g.CreateTopics(c, 3, "team-a", "team-b", "team-closed")
	g.change(c, listed.createCommand(), "acls --add "+denial,
		"acls --add --allow-principal Group:team --producer --consumer --topic team- --group team- --resource-pattern-type prefixed")
	g.lists(c, "--principal Group:guests", "TOPIC team-closed LITERAL * ALL DENY")
	g.as(c, listed, "topics --describe --topic team-a").Fails(`TopicAuthorizationException|does not exist`)

	c.Exec(harness.ChronikLine(c.ServerPath(), g.listeners["PLAINTEXT"][0], "user", "group", "add", "team", listed.User))
	g.awaitMetadata(c)
	g.roundTrip(c, g.byJava, listed, "team-a")
	g.roundTrip(c, g.byJava, claiming, "team-b")
	c.SameLines(g.as(c, listed, "topics --list --topic team-.*").Succeeds(), "team-a", "team-b", "team-closed")
	c.SameLines(g.as(c, claiming, "topics --list --topic team-.*").Succeeds(), "team-a", "team-b")
	g.change(c, "acls --remove --force "+denial)
	c.SameLines(g.as(c, claiming, "topics --list --topic team-.*").Succeeds(), "team-a", "team-b", "team-closed")
}
