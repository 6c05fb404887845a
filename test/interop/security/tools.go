package security

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

// toolChecks drive Kafka's tools with --command-config.
func (g *securedCluster) toolChecks() {
	g.Check("configs: a user of SCRAM is made, changed and deleted", g.managesUsers)
	g.Check("configs: quotas of users, clients, both, defaults and addresses", g.managesQuotas)
	g.Check("configs: a broker's settings show no secret", func(c *harness.Check) {
		lacksSecrets(c, g.admin(c, "configs --describe --all --broker 1").Succeeds(`^  ssl\.keystore\.password=null sensitive=true`))
	})
	g.Check("acls: each option adds, lists and removes", g.managesACLs)
	g.Check("acls: patterns, hosts and denials decide", g.obeysACLs)
	g.Check("topics, groups, configs and acls: what a tenant sees and may", g.confinesTenant)
}

func (g *securedCluster) managesUsers(c *harness.Check) {
	const alter, describe = "configs --alter --user carol ", "configs --describe --user carol"
	short, long := loginOf("carol", bySCRAM256), loginOf("carol", bySCRAM512)
	g.as(c, short, "topics --list").Fails(`SaslAuthenticationException`)
	g.change(c, alter+"--add-config SCRAM-SHA-256=[iterations=8192,password="+short.Password+"]", long.createCommand())
	g.admin(c, describe).Succeeds(`'carol' are .*SCRAM-SHA-256=iterations=8192`, `'carol' are .*SCRAM-SHA-512=iterations=4096`)
	g.admin(c, "configs --describe --entity-type users").Succeeds(`'carol' are SCRAM`)
	g.as(c, short, "topics --list").Succeeds()
	g.as(c, long, "topics --list").Succeeds()

	g.change(c, long.withWrongPassword().createCommand(), alter+"--delete-config SCRAM-SHA-256")
	g.as(c, short, "topics --list").Fails(`SaslAuthenticationException`)
	g.as(c, long, "topics --list").Fails(`SaslAuthenticationException`)
	g.as(c, long.withWrongPassword(), "topics --list").Succeeds()
	c.Lacks(g.admin(c, describe).Succeeds(bySCRAM512), bySCRAM256)
	g.admin(c, alter+"--delete-config SCRAM-SHA-256").Fails(`ResourceNotFoundException`)
	g.admin(c, alter+"--add-config SCRAM-SHA-256=[iterations=20000,password=any]").Fails(`UnacceptableCredentialException`)
}

func (g *securedCluster) managesQuotas(c *harness.Check) {
	// The rates are too high to hold a tool back.
	quotas := []struct{ entity, key, rate, title string }{
		{"--entity-type users --entity-name dave", "producer_byte_rate", "1000001", "user-principal 'dave'"},
		{"--entity-type clients --entity-name app", "consumer_byte_rate", "1000002", "client-id 'app'"},
		{"--user dave --client app", "request_percentage", "203", "user-principal 'dave', client-id 'app'"},
		{"--user dave --client-defaults", "controller_mutation_rate", "1004", "user-principal 'dave', the default client-id"},
		{"--user-defaults", "producer_byte_rate", "1000005", "the default user-principal"},
		{"--client-defaults", "producer_byte_rate", "1000006", "the default client-id"},
		{"--user-defaults --client-defaults", "producer_byte_rate", "1000007", "the default user-principal, the default client-id"},
		{"--entity-type ips --entity-name 127.0.0.1", "connection_creation_rate", "1008", "ip '127.0.0.1'"},
		{"--ip-defaults", "connection_creation_rate", "1009", "the default ip"},
	}
	var add, remove []string
	for _, q := range quotas {
		add = append(add, "configs --alter "+q.entity+" --add-config "+q.key+"="+q.rate)
		remove = append(remove, "configs --alter "+q.entity+" --delete-config "+q.key)
	}
	g.change(c, add...)
	for _, q := range quotas {
		c.SameLines(g.admin(c, "configs --describe "+q.entity).Succeeds(), "Quota configs for "+q.title+" are "+q.key+"="+q.rate+".0")
	}
	g.admin(c, "configs --describe --entity-type clients").Succeeds(`'app'`, `the default client-id`)
	g.admin(c, "configs --alter --user dave --add-config producer_byte_rate=-1").Fails(`InvalidRequestException`)
	g.change(c, remove...)
	for _, kind := range []string{"users", "clients", "users --entity-type clients", "ips"} {
		c.Lacks(g.admin(c, "configs --describe --entity-type "+kind).Succeeds(), `'dave'|'app'|default|ip '`)
	}
}

func (g *securedCluster) managesACLs(c *harness.Check) {
	const allow = "--allow-principal User:erin "
	var all, remove []string
	adds := func(options string, want ...string) {
		g.change(c, "acls --add "+options)
		all = append(all, want...)
		g.lists(c, "--principal User:erin", all...)
		remove = append(remove, "acls --remove --force "+options)
	}
	adds(allow+"--producer --topic a", "TOPIC a LITERAL * WRITE ALLOW", "TOPIC a LITERAL * DESCRIBE ALLOW",
		"TOPIC a LITERAL * CREATE ALLOW")
	adds(allow+"--producer --topic a --idempotent --transactional-id t",
		"CLUSTER kafka-cluster LITERAL * IDEMPOTENT_WRITE ALLOW", "TRANSACTIONAL_ID t LITERAL * WRITE ALLOW",
		"TRANSACTIONAL_ID t LITERAL * DESCRIBE ALLOW")
	adds(allow+"--consumer --topic b --group g --resource-pattern-type prefixed",
		"TOPIC b PREFIXED * READ ALLOW", "TOPIC b PREFIXED * DESCRIBE ALLOW", "GROUP g PREFIXED * READ ALLOW")
	adds(allow+"--cluster --allow-host 127.0.0.2", "CLUSTER kafka-cluster LITERAL 127.0.0.2 ALL ALLOW")
	adds("--deny-principal User:erin --deny-host 127.0.0.3 --topic * --operation Delete", "TOPIC * LITERAL 127.0.0.3 DELETE DENY")
	adds(allow+"--delegation-token d --operation Describe", "DELEGATION_TOKEN d LITERAL * DESCRIBE ALLOW")
	adds(allow+"--user-principal User:u --operation CreateTokens --operation DescribeTokens",
		"USER User:u LITERAL * CREATE_TOKENS ALLOW", "USER User:u LITERAL * DESCRIBE_TOKENS ALLOW")

	g.lists(c, "--topic b")
	g.lists(c, "--topic b --resource-pattern-type any", "TOPIC b PREFIXED * READ ALLOW", "TOPIC b PREFIXED * DESCRIBE ALLOW")
	g.lists(c, "--topic b1 --resource-pattern-type match", "TOPIC b PREFIXED * READ ALLOW", "TOPIC b PREFIXED * DESCRIBE ALLOW",
		"TOPIC * LITERAL 127.0.0.3 DELETE DENY")
	g.change(c, "acls --remove --force --topic a")
	g.lists(c, "--principal User:erin", slices.DeleteFunc(all, func(acl string) bool { return strings.HasPrefix(acl, "TOPIC a ") })...)
	g.change(c, remove...)
	g.lists(c, "--principal User:erin")
}

// listedACL matches the heading of a resource, or an entry below it.
var listedACL = regexp.MustCompile(`(resourceType|host)=(\S+), \w+=(\S+), \w+=(\w+)\)`)

// lists checks that a filter finds these ACLs, each "TYPE NAME PATTERN HOST OPERATION PERMISSION".
func (g *securedCluster) lists(c *harness.Check, filter string, want ...string) {
	var resource string
	var got []string
	for _, m := range listedACL.FindAllStringSubmatch(g.admin(c, "acls --list "+filter).Succeeds(), -1) {
		if fields := strings.Join(m[2:], " "); m[1] == "resourceType" {
			resource = fields
		} else {
			got = append(got, resource+" "+fields)
		}
	}
	c.Equal("ACLs of "+filter, slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}

func (g *securedCluster) obeysACLs(c *harness.Check) {
	const here = " --allow-host 127.0.0.1 --allow-host 0:0:0:0:0:0:0:1"
	who := loginOf("frank", bySCRAM256)
	g.CreateTopics(c, 1, "sales-open", "sales-closed", "near", "far", "public")
	g.change(c, who.createCommand(),
		who.grantCommand("Read", "--topic sales- --resource-pattern-type prefixed"),
		"acls --add --deny-principal User:frank --topic sales-closed",
		who.grantCommand("Describe", "--topic near"+here),
		who.grantCommand("Describe", "--topic far --allow-host 127.0.0.2"),
		"acls --add --allow-principal User:* --operation Describe --topic public")
	c.SameLines(g.as(c, who, "topics --list").Succeeds(), "sales-open", "near", "public")
	g.change(c, "acls --remove --force --topic sales-closed --topic public")
	c.SameLines(g.as(c, who, "topics --list").Succeeds(), "sales-open", "near", "sales-closed")
}

func (g *securedCluster) confinesTenant(c *harness.Check) {
	who := loginOf("tenant", bySCRAM256)
	g.change(c, who.createCommand(), who.grantCommand("All", "--topic tenant- --group tenant- --resource-pattern-type prefixed"))
	g.as(c, who, "topics --create --topic tenant-a --partitions 3").Succeeds()
	g.awaitMetadata(c)
	g.roundTrip(c, g.byJava, who, "tenant-a")
	c.SameLines(g.as(c, who, "topics --list").Succeeds(), "tenant-a")
	c.SameLines(g.as(c, who, "consumer-groups --list").Succeeds(), "tenant-a")
	c.Lacks(g.as(c, who, "groups --list").Succeeds(`^tenant-a `), `plain`)
	g.as(c, who, "topics --describe --topic tenant-a").Succeeds(`PartitionCount: 3`)
	g.as(c, who, "consumer-groups --delete --group tenant-a").Succeeds(`was successful`)
	g.as(c, who, "topics --delete --topic tenant-a").Succeeds()

	g.as(c, who, "topics --create --topic foreign").Fails(`TopicAuthorizationException`)
	g.as(c, who, "configs --alter --topic plain --add-config retention.ms=1").Fails(`TopicAuthorizationException`)
	c.Matches(g.as(c, who, "consumer-groups --describe --group plain").Stdout, `GroupAuthorizationException`)
	for _, commandLine := range []string{
		"acls --list", "acls --remove --force --topic plain", who.withWrongPassword().createCommand(),
		"configs --describe --entity-type clients", "configs --alter --broker-defaults --add-config message.max.bytes=1000",
	} {
		g.as(c, who, commandLine).Fails(`ClusterAuthorizationException`)
	}
}
