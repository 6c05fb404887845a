package security

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// clientTask is the task of a program in test/clients/secured, which gets it as JSON in its last argument. A program that
// is refused prints its client's error, and fails.
type clientTask struct {
	login
	// Task "produce" writes the numbers from 1 to Count. Task "consume" reads Count records as a
	// member of the group, prints "record VALUE" for each, and commits.
	Task    string   `json:"task"`
	Brokers []string `json:"brokers"`
	CA      string   `json:"ca"`
	Topic   string   `json:"topic"`
	Group   string   `json:"group"`
	Count   int      `json:"count"`
}

// taskRecords are enough to reach each of three partitions, and so each node.
const taskRecords = 30

// task returns a task whose topic and group have the same name.
func (g *securedCluster) task(who login, task, name string) clientTask {
	return clientTask{login: who, Task: task, Brokers: g.listeners[who.listener], CA: filepath.Join(g.Dir, "ca.pem"), Topic: name,
		Group: name, Count: taskRecords}
}

// runner has one client do a task.
type runner func(*harness.Check, clientTask) harness.ToolResult

// securedClient is a client, with the patterns of how it reports each refusal.
type securedClient struct {
	name                      string
	run                       runner
	oauth                     bool
	noLogin, noTopic, noGroup string
}

func (g *securedCluster) clients() []securedClient {
	sources := filepath.Join(g.Tools.Sources, "secured")
	python := func(name string) runner {
		return g.byProgram(g.Tools.Python, filepath.Join(sources, "python", name+"_secured.py"))
	}
	return []securedClient{
		{name: "Java", run: g.byJava, oauth: true,
			noLogin: `SaslAuthenticationException`, noTopic: `TopicAuthorizationException`, noGroup: `GroupAuthorizationException`},
		{name: "confluent-kafka", run: python("confluent"), oauth: true,
			noLogin: `code=_AUTHENTICATION.*SASL authentication error`, noTopic: `TOPIC_AUTHORIZATION_FAILED`,
			noGroup: `GROUP_AUTHORIZATION_FAILED`},
		{name: "kcat", run: byKcat,
			noLogin: `SASL authentication error`, noTopic: `Topic authorization failed`, noGroup: `Group authorization failed`},
		// kafka-python drops a reply that it reads together with the connection's end.
		{name: "kafka-python", run: python("kafka_python"),
			noLogin: `SaslAuthenticationFailed|socket disconnected`, noTopic: `TopicAuthorizationFailedError`,
			noGroup: `GroupAuthorizationFailedError`},
		{name: "aiokafka", run: python("aiokafka"),
			noLogin: `SaslAuthenticationFailed`, noTopic: `TopicAuthorizationFailedError`, noGroup: `GroupAuthorizationFailedError`},
		{name: "KafkaJS", run: g.byProgram("node", filepath.Join(sources, "kafkajs", "secured.js")),
			noLogin: `KafkaJSSASLAuthenticationError.*invalid credentials`, noTopic: `Topic authorization failed`,
			noGroup: `Group authorization failed`},
		{name: "franz-go", run: g.byProgram(g.Tools.Built.SecuredGolang, "franz-go"),
			noLogin: `SASL_AUTHENTICATION_FAILED`, noTopic: `TOPIC_AUTHORIZATION_FAILED`, noGroup: `GROUP_AUTHORIZATION_FAILED`},
		{name: "Sarama", run: g.byProgram(g.Tools.Built.SecuredGolang, "Sarama"),
			noLogin: `SASL Authentication failed`, noTopic: `not authorized to access this topic`,
			noGroup: `not authorized to access this group`},
		{name: "kafka-go", run: g.byProgram(g.Tools.Built.SecuredGolang, "kafka-go"),
			noLogin: `SASL Authentication Failed`, noTopic: `Topic Authorization Failed`, noGroup: `Group Authorization Failed`},
	}
}

func (g *securedCluster) byProgram(args ...string) runner {
	return func(c *harness.Check, e clientTask) harness.ToolResult {
		encoded, err := json.Marshal(e)
		c.NoError(err)
		return harness.ToolResult{C: c, Output: c.AnyCode(command.Line{Name: string(encoded),
			Args: append(slices.Clip(args), string(encoded)),
			Env:  []string{"NODE_PATH=" + g.Tools.NodeModules}})}
	}
}

func (g *securedCluster) byJava(c *harness.Check, e clientTask) harness.ToolResult {
	return g.java.Run(c, "Secured", e.Task, g.clientFile(c, e.login), e.Topic, e.Group, strconv.Itoa(e.Count))
}

// kcatAs returns the start of a kcat command line with a login.
func kcatAs(t *toolchain.Tools, who login, brokers []string, ca string) []string {
	return []string{t.Kcat, "-b", strings.Join(brokers, ","), "-X", "security.protocol=SASL_SSL", "-X", "ssl.ca.location=" + ca,
		"-X", "sasl.mechanism=" + who.Mechanism, "-X", "sasl.username=" + who.User, "-X", "sasl.password=" + who.Password}
}

func byKcat(c *harness.Check, e clientTask) harness.ToolResult {
	args := kcatAs(c.Tools, e.login, e.Brokers, e.CA)
	if e.Task == "produce" {
		args = append(args, "-P", "-t", e.Topic, "-X", "sticky.partitioning.linger.ms=0")
	} else {
		args = append(args, "-G", e.Group, "-e", "-f", `record %s\n`, "-X", "auto.offset.reset=earliest", "-X", "fetch.wait.max.ms=50",
			e.Topic)
	}
	return harness.ToolResult{C: c, Output: c.AnyCode(command.Line{Name: "kcat " + e.Task, Args: args,
		Stdin: checks.Text(checks.Numbers(1, e.Count))})}
}

// clientChecks have the clients take turns at the two kinds of SCRAM. With -long each takes both.
func (g *securedCluster) clientChecks() {
	for i, client := range g.clients() {
		if client.name == "kcat" && g.Options.Kafka > 0 {
			continue // Kafka 4 refuses the SCRAM of librdkafka before 2.6.1, which Debian's kcat has.
		}
		for j, mechanism := range []string{bySCRAM512, bySCRAM256} {
			if i%2 == j || g.Options.Long {
				who := loginOf(client.name+"-"+mechanism, mechanism)
				g.servesAndRefuses(client, who, who.withWrongPassword())
			}
		}
		if client.oauth {
			who := loginOf(client.name+"-"+byOAuth, byOAuth)
			impostor := who
			who.TokenURL, impostor.TokenURL = g.issuer.TokenURL, g.stranger.TokenURL
			g.servesAndRefuses(client, who, impostor)
		}
	}
}

func (g *securedCluster) servesAndRefuses(client securedClient, who, impostor login) {
	title := client.name + " by " + who.Mechanism
	g.Check(title+": produces, and consumes in a group", func(c *harness.Check) {
		g.createUser(c, who, 3)
		g.roundTrip(c, client.run, who, who.User)
	})
	g.Check(title+": wrong credentials", func(c *harness.Check) {
		client.run(c, g.task(impostor, "produce", who.User)).Fails(client.noLogin)
	})
	g.Check(title+": a topic to read only, and a group of others", func(c *harness.Check) {
		// The user sees the topic, so that Produce is refused and not Metadata.
		foreign := who.User + "-foreign"
		g.admin(c, who.grantCommand("Read", "--topic "+foreign)).Succeeds()
		g.CreateTopics(c, 1, foreign)
		client.run(c, g.task(who, "produce", foreign)).Fails(client.noTopic)
		client.run(c, g.task(who, "consume", foreign)).Fails(client.noGroup)
	})
}

// roundTrip checks that a client reads what it has written, and that its group has committed it.
func (g *securedCluster) roundTrip(c *harness.Check, run runner, who login, name string) {
	run(c, g.task(who, "produce", name)).Succeeds()
	hasRecords(c, run(c, g.task(who, "consume", name)).Succeeds())
	g.hasCommitted(c, name)
}

func hasRecords(c *harness.Check, printed string) {
	var values []string
	for _, m := range regexp.MustCompile(`(?m)^record (.*)$`).FindAllStringSubmatch(printed, -1) {
		values = append(values, m[1])
	}
	c.SameLines(checks.Text(values), checks.Numbers(1, taskRecords)...)
}

// hasCommitted waits, since a transaction's offsets show a moment after its end.
func (g *securedCluster) hasCommitted(c *harness.Check, group string) {
	c.Eventually(func() error {
		described, sum := g.admin(c, "consumer-groups --describe --group "+group).Succeeds(), 0
		for _, m := range regexp.MustCompile(`(?m)^`+group+` +\S+ +\d+ +(\d+) `).FindAllStringSubmatch(described, -1) {
			sum += c.Number(m[1])
		}
		return harness.ErrorUnless(sum == taskRecords, "%d of %d records are committed", sum, taskRecords)
	})
}
