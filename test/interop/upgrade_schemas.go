package interop

import "path/filepath"

// schemaChanges are command lines of chronik that register a schema, and that have a topic check records.
func (u *upgrade) schemaChanges(c *check) []line {
	file := c.writeFile(filepath.Join(u.Dir, "name.avsc"), `"string"`)
	return []line{
		chronikLine(u.now, u.Bootstrap(), "schema", "register", "names-value", file),
		chronikLine(u.now, u.Bootstrap(), "topic", "create", "names", "-c", "value.schema.validation=payload"),
	}
}

// refusesSchemas checks that nothing is stored that an old node would not understand, and that the error has the remedy.
func (u *upgrade) refusesSchemas(c *check) {
	for _, change := range u.schemaChanges(c) {
		c.Matches(c.Fails(change), `metadata\.version.`+levelNow, `upgrade`)
	}
	c.Lacks(c.kafka("topics", "--list"), schemasTopic)
}

// keepsSchemas checks that the registry works without a restart.
func (u *upgrade) keepsSchemas(c *check) {
	for _, change := range u.schemaChanges(c) {
		c.Exec(change)
	}
	for _, n := range u.Nodes {
		c.Matches(c.Exec(chronikLine(u.now, n.Addr, "schema", "list")), `names-value`)
	}
}
