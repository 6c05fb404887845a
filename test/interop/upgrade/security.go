package upgrade

import "github.com/chronik/chronik/test/interop/harness"

// securityChanges returns the tool commands that create a user, a quota and an ACL.
func securityChanges() []string {
	return []string{
		"configs --alter --entity-type users --entity-name alice --add-config SCRAM-SHA-512=[password=alice-secret]",
		"configs --alter --user alice --add-config producer_byte_rate=1000",
		"acls --add --allow-principal User:alice --operation All --topic hers",
	}
}

// refusesSecurity checks that users, quotas and ACLs are refused while old nodes could not read their records.
func (u *upgrade) refusesSecurity(c *harness.Check) {
	java := harness.StartToolbox(c, u.Dir)
	defer java.Kill()
	for _, change := range securityChanges() {
		java.Tool(c, change, "--bootstrap-server", u.Broker.Addr).Fails(`Exception: .*metadata\.version.` + levelTransactions)
	}
}

// keepsSecurity checks that users, quotas and ACLs work without a restart.
func (u *upgrade) keepsSecurity(c *harness.Check) {
	java := harness.StartToolbox(c, u.Dir)
	defer java.Kill()
	tool := func(commandLine string) harness.ToolResult {
		return java.Tool(c, commandLine, "--bootstrap-server", u.Broker.Addr)
	}
	for _, change := range securityChanges() {
		tool(change).Succeeds()
	}
	u.CreateTopics(c, 1, "anybodys") // A node that knows it knows the changes before it.
	tool("configs --describe --user alice").Succeeds(`producer_byte_rate=1000\.0`, `SCRAM-SHA-512=iterations=4096`)
	tool("configs --alter --topic hers --add-config retention.ms=1").Fails(`TopicAuthorizationException`)
	c.NoError(u.load.AwaitProgress())
}
