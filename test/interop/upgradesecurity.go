package interop

// securityChanges make a user, a quota and an ACL.
func securityChanges() []string {
	alice := loginOf("alice", bySCRAM512)
	return []string{alice.addition(), "configs --alter --user alice --add-config producer_byte_rate=1000", alice.grant("All", "--topic hers")}
}

// refusesSecurity: nodes of the release before could not read the records.
func (u *upgrade) refusesSecurity(c *check) {
	java := startToolbox(c, u.Dir)
	defer java.kill()
	for _, change := range securityChanges() {
		java.tool(c, change, "--bootstrap-server", u.broker.addr).fails(`Exception: .*metadata\.version.` + levelNow)
	}
}

// keepsSecurity: no node has to restart for it.
func (u *upgrade) keepsSecurity(c *check) {
	java := startToolbox(c, u.Dir)
	defer java.kill()
	tool := func(commandLine string) ending {
		return java.tool(c, commandLine, "--bootstrap-server", u.broker.addr)
	}
	for _, change := range securityChanges() {
		tool(change).succeeds()
	}
	u.creates(c, 1, "anybodys") // A node that knows it knows the changes before it.
	tool("configs --describe --user alice").succeeds(`producer_byte_rate=1000\.0`, `SCRAM-SHA-512=iterations=4096`)
	tool("configs --alter --topic hers --add-config retention.ms=1").fails(`TopicAuthorizationException`)
	c.NoError(u.load.GoesOn())
}
