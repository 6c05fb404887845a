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
	"github.com/chronik/chronik/test/interop/harness"
)

// carriedChecked accepts only records with the id of one of its subject's schemas.
const carriedChecked = "carried-checked"

func (d *upgradeData) beginsSchemas(c *harness.Check) {
	d.create(c, carriedChecked, "value.schema.validation=id")
}

// extendsSchemas registers a version. Every node must know it and the first, and the topic's leader must refuse the next id. The
// ids are not the rounds: the registry skips some, since the cluster has a mirror.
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
