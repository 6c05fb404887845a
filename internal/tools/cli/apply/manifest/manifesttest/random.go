// Package manifesttest makes random files for the tests of "chronik apply", and compares clusters for those of "chronik export".
package manifesttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// PasswordVariable is the variable that the users of the files have their password in.
const PasswordVariable = "TEST_PASSWORD"

// Generator makes files that can be applied one after the other, from few names, so that they meet each other's objects.
type Generator struct {
	Rand *rand.Rand
	// Nodes is the size of the cluster.
	Nodes int
	// OnlyKafka leaves out policies, groups' members and schemas.
	OnlyKafka bool

	partitions map[string]int // never fall, even after a deletion that a killed run may not have made
	fields     map[string]int // of each subject's record
}

// some returns a random subset.
func (g *Generator) some(all ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(string) bool { return g.Rand.IntN(2) == 0 })
}

func (g *Generator) one(all ...string) string { return all[g.Rand.IntN(len(all))] }

// mapping returns a mapping with a subset of the names, and one of its values for each.
func (g *Generator) mapping(choices map[string][]string) string {
	var entries []string
	for _, name := range g.some(slices.Sorted(maps.Keys(choices))...) {
		entries = append(entries, name+": "+g.one(choices[name]...))
	}
	return "{" + strings.Join(entries, ", ") + "}"
}

// Next returns the next file.
func (g *Generator) Next() string {
	if g.partitions == nil {
		g.partitions, g.fields = map[string]int{}, map[string]int{}
	}
	var file strings.Builder
	section := func(name string, entry func(string) string, names ...string) {
		fmt.Fprintf(&file, "%s:\n", name)
		for _, name := range g.some(names...) {
			text := entry(name)
			if g.Rand.IntN(5) == 0 {
				text = "{absent: true}"
			}
			fmt.Fprintf(&file, "  %s: %s\n", strconv.Quote(name), text)
		}
	}
	section("topics", g.topic, "a.orders", "a.1e3", "b-refunds", "null", "010")
	section("consumer_groups", g.consumerGroup, "jobs", "a.orders", "no: #group")
	section("users", g.user, "alice", "bob@example.com", "CN=app,O=x")
	fmt.Fprintf(&file, "acls:\n  'User:*': %s\nquotas:\n", g.acls())
	for _, entity := range g.some("default_user: true", "client_id: 'a,b'", "user: carol, default_client_id: true") {
		fmt.Fprintf(&file, "  - {%s, limits: %s}\n", entity, g.quotas())
	}
	if !g.OnlyKafka {
		section("groups", g.group, "payments", "team b")
		section("policies", g.policy, "a.", "*")
		section("schemas", g.subject, "money", "a/b-key")
	}
	return file.String()
}

func (g *Generator) topic(name string) string {
	g.partitions[name] = max(g.partitions[name], 1) + g.Rand.IntN(3)/2
	return fmt.Sprintf("{partitions: %d, replicas: %d, settings: %s}", g.partitions[name], 1+g.Rand.IntN(g.Nodes), g.mapping(map[string][]string{
		"retention.ms":              {"7d", "604800000", "-1", "90m"},
		"cleanup.policy":            {"compact", "'delete, compact'", "[compact, delete]"},
		"min.cleanable.dirty.ratio": {"0.50", ".5", "1"},
		"max.message.bytes":         {"2MiB", "+1000"},
		"min.insync.replicas":       {"1"},
		"preallocate":               {"False"},
	}))
}

func (g *Generator) consumerGroup(string) string {
	return "{settings: " + g.mapping(map[string][]string{
		"share.auto.offset.reset": {"earliest", "latest"}, "consumer.session.timeout.ms": {"50s", "46000"},
	}) + "}"
}

func (g *Generator) user(string) string {
	return fmt.Sprintf("{password_env: %s, mechanisms: [%s], acls: %s, quotas: %s}",
		PasswordVariable, strings.Join(g.some("SCRAM-SHA-256", "SCRAM-SHA-512"), ", "), g.acls(), g.quotas())
}

func (g *Generator) acls() string {
	return "[" + strings.Join(g.some(
		"{allow: [producer, consumer], topic: a., group: a., pattern: prefixed}",
		"{allow: read, topic: [b-refunds, '*']}",
		"{deny: [write, delete], topic: a.orders, host: [10.0.0.1, 10.0.0.2]}",
		"{allow: describe, cluster: true}",
		"{deny: all, transactional_id: 'true'}",
	), ", ") + "]"
}

func (g *Generator) quotas() string {
	return g.mapping(map[string][]string{"producer_byte_rate": {"10MiB", "1e7"}, "consumer_byte_rate": {"1GB"}, "request_percentage": {"150.5", "200"}})
}

func (g *Generator) group(string) string {
	return fmt.Sprintf("{members: [%s], acls: %s}", strings.Join(g.some("dora", "User:carol", "'CN=ops,O=x'"), ", "), g.acls())
}

func (g *Generator) policy(string) string {
	return "{rules: " + g.mapping(map[string][]string{
		"partitions.total.max": {"5000", "9000"}, "max.message.bytes.max": {"8MiB"}, "cleanup.policy.allowed": {"[delete, compact]"},
	}) + "}"
}

// subject returns a record that gains optional fields, and so is compatible by every level.
func (g *Generator) subject(name string) string {
	g.fields[name] += g.Rand.IntN(2)
	var fields []string
	for i := range g.fields[name] {
		fields = append(fields, fmt.Sprintf(`{"name": "f%d", "type": "int", "default": 0}`, i))
	}
	return fmt.Sprintf(`{compatibility: %s, text: '{"type": "record", "name": "R", "fields": [%s]}'}`,
		g.one("full", "backward_transitive", "none"), strings.Join(fields, ", "))
}
