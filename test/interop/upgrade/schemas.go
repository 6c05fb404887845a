package upgrade

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// schemaChanges are command lines of chronik that register a schema, and that have a topic check records.
func (u *upgrade) schemaChanges(c *harness.Check) []command.Line {
	file := c.WriteFile(filepath.Join(u.Dir, "name.avsc"), `"string"`)
	return []command.Line{
		harness.ChronikLine(u.now, u.Bootstrap(), "schema", "register", "names-value", file),
		harness.ChronikLine(u.now, u.Bootstrap(), "topic", "create", "names", "-c", "value.schema.validation=payload"),
	}
}

// refusesSchemas checks that nothing is stored that an old node would not understand, and that the error has the remedy.
func (u *upgrade) refusesSchemas(c *harness.Check) {
	for _, change := range u.schemaChanges(c) {
		c.Matches(c.Fails(change), `metadata\.version.`+levelBuckets, `upgrade`)
	}
	c.Lacks(c.Kafka("topics", "--list"), harness.SchemasTopic)
}

// keepsSchemas checks that the registry works without a restart.
func (u *upgrade) keepsSchemas(c *harness.Check) {
	for _, change := range u.schemaChanges(c) {
		c.Exec(change)
	}
	for _, n := range u.Nodes {
		c.Matches(c.Exec(harness.ChronikLine(u.now, n.Addr, "schema", "list")), `names-value`)
	}
}

// carriedChecked accepts only records with the id of one of its subject's schemas.
const carriedChecked = "carried-checked"

func (d *upgradeData) beginsSchemas(c *harness.Check) {
	d.create(c, carriedChecked, cluster.Size, "value.schema.validation=id")
}

// extendsSchemas registers a version. Every node must know it and the first, and the topic's leader must refuse the next id. The
// ids are not the rounds: releases after 0.4 skip some, since the cluster has a mirror.
func (d *upgradeData) extendsSchemas(c *harness.Check) {
	const schema = `{"type":"record","name":"Carried","fields":[{"name":"round%d","type":"int","default":0}]}`
	file := c.WriteFile(filepath.Join(d.Dir, "carried.avsc"), fmt.Sprintf(schema, d.round))
	registered := c.Exec(harness.ChronikLine(d.operators(), d.Bootstrap(), "schema", "register", carriedChecked+"-value", file))
	row := regexp.MustCompile(`-value +\d+ +(\d+) `)
	c.Matches(registered, row.String())
	newest := c.Number(row.FindStringSubmatch(registered)[1])
	d.firstSchema = cmp.Or(d.firstSchema, newest)
	for _, n := range d.Nodes {
		for round, id := range map[int]int{1: d.firstSchema, d.round: newest} {
			c.Matches(c.Exec(harness.ChronikLine(d.operators(), n.Addr, "schema", "show", strconv.Itoa(id), "--text")),
				fmt.Sprintf(`"round%d"`, round))
		}
	}
	if d.from.takesInvalidDefaults {
		d.reusesInvalidDefault(c)
	}
	d.leads(c, 1+d.round%cluster.Size, carriedChecked)
	withID := func(id int) *kgo.Record {
		return &kgo.Record{Topic: carriedChecked, Value: append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 0)}
	}
	d.write(c, d.plain, withID(d.firstSchema), withID(newest))
	refused := d.client(c) // a refusal may cost a producer its sequence
	defer refused.Close()
	if err := d.send(c, refused, withID(newest+1)); !errors.Is(err, kerr.InvalidRecord) {
		c.Failf("a record of an unknown schema: %v", err)
	}
}

// reusesInvalidDefault registers, under a new subject each round, a schema that release 0.4 has taken second and this build
// would refuse as a new one. It must keep its id.
func (d *upgradeData) reusesInvalidDefault(c *harness.Check) {
	const schema = `{"type":"record","name":"Lax","fields":[{"name":"note","type":"string","default":null}]}`
	file := c.WriteFile(filepath.Join(d.Dir, "lax.avsc"), schema)
	subject := fmt.Sprintf("lax%d-value", d.round)
	c.Matches(c.Exec(harness.ChronikLine(d.operators(), d.Bootstrap(), "schema", "register", subject, file)), subject+` +1 +2 `)
}
