// Package apply checks "chronik plan", "apply" and "export" as processes, against Apache Kafka and against chronik.
package apply

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/cli/apply/manifest/manifesttest"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
)

// ownRights keeps the anonymous client in, once ACLs end what allow.everyone.if.no.acl.found has allowed.
const ownRights = "acls: {ANONYMOUS: [{allow: all, cluster: true, topic: '*', group: '*'}]}"

type pair struct {
	sites.Pair
	kafkaNodes, rounds int
}

// Run runs the suite. Its long form has three nodes of Kafka, more files, and 5,000 topics.
func Run(s *harness.Suite) {
	m := &pair{Suite: s, kafkaNodes: 1, rounds: 6}
	steps := []sites.Step{
		{Name: "Kafka and chronik start", Run: m.start},
		{Name: "Kafka matches random files, also after a killed run", Run: func(c *harness.Check) { m.converges(c, m.Kafka.Site) }},
		{Name: "what Kafka lacks is refused", Run: m.refusesWhatKafkaLacks},
		{Name: "Kafka's export makes chronik the same", Run: m.copies},
		{Name: "chronik matches random files, also after a killed run", Run: func(c *harness.Check) { m.converges(c, m.Chronik) }},
	}
	if s.Options.Long {
		m.kafkaNodes, m.rounds = 3, 30
		steps = append(steps, sites.Step{Name: "5,000 topics", Run: m.plansManyTopics})
	}
	m.RunSteps(steps)
}

func (m *pair) start(c *harness.Check) {
	m.StartKafka(c, sites.NewestKafka(), m.kafkaNodes)
	nodes, err := harness.StartCluster(c.Ctx, c.Options, func(int) []string {
		return []string{"-o", "allow.everyone.if.no.acl.found=true", "-o", "authorizer.class.name=" + harness.StandardAuthorizer,
			"-o", harness.ClusterSecret}
	})
	c.NoError(err)
	m.CloseLater(nodes)
	m.Chronik = &sites.Site{Cluster: nodes}
	m.Connect(c, m.Chronik)
	c.Exec(m.line(c, m.Kafka.Site, "apply - --yes", ownRights))
}

// line returns a command of chronik that has a file on its standard input.
func (m *pair) line(c *harness.Check, s *sites.Site, words, file string) command.Line {
	line := harness.ChronikLine(c.ServerPath(), s.Bootstrap(), strings.Fields(words)...)
	line.Stdin, line.Limit, line.Env = file, harness.SettleTimeout, append(line.Env, manifesttest.PasswordVariable+"=a-long-password")
	return line
}

func (m *pair) converges(c *harness.Check, s *sites.Site) {
	const apply = "apply - --yes"
	seed := rand.Uint64()
	c.Note(fmt.Sprint("seed ", seed))
	g := manifesttest.Generator{Rand: rand.New(rand.NewPCG(seed, 0)), Nodes: len(s.Nodes), OnlyKafka: s == m.Kafka.Site}
	var took time.Duration
	for round := range m.rounds {
		file := g.Next()
		if round%2 == 1 {
			killed := m.line(c, s, apply, file)
			killed.Limit = 1 + time.Duration(g.Rand.Int64N(int64(took)))
			_, _ = command.Run(c.Ctx, killed) // it may have ended, or been killed
		}
		began := time.Now()
		c.Exec(m.line(c, s, apply, file))
		if round%2 == 0 {
			took = time.Since(began)
		}
		c.Exec(m.line(c, s, "plan -", file))
		c.Exec(m.line(c, s, "plan -", c.Exec(m.line(c, s, "export", ""))))
	}
}

func (m *pair) refusesWhatKafkaLacks(c *harness.Check) {
	for _, file := range []string{"policies: {a: {rules: {partitions.max: 1}}}", "groups: {g: {members: [a]}}", `schemas: {s: {text: '"int"'}}`} {
		c.Matches(c.Fails(m.line(c, m.Kafka.Site, "apply - --yes", "topics: {refused: {}}\n"+file)), `^-:2: .*Kafka`)
	}
	c.Lacks(c.Exec(m.line(c, m.Kafka.Site, "topic list", "")), "refused")
}

func (m *pair) copies(c *harness.Check) {
	file := c.Exec(m.line(c, m.Kafka.Site, "export", ""))
	c.Exec(m.line(c, m.Chronik, "apply - --yes --generate-passwords --passwords "+filepath.Join(m.Chronik.Dir, "passwords"), file))
	theirs, ours := manifesttest.Facts{}, manifesttest.Facts{}
	c.NoError(theirs.ReadCluster(c.Ctx, m.Kafka.Client))
	c.NoError(ours.ReadCluster(c.Ctx, m.Chronik.Client))
	comments, _, _ := strings.Cut(file, "\ntopics:")
	for _, fact := range theirs.Differences(ours) {
		if !strings.HasPrefix(comments, "#") || !strings.Contains(comments, fact.Name) {
			c.NoError(fmt.Errorf("%q is %q, and in Kafka %q, which export does not name", fact, ours[fact], theirs[fact]))
		}
	}
	// The next step's files do not know how many partitions these topics have.
	topics, err := m.Chronik.Admin.ListTopics(c.Ctx)
	c.NoError(err)
	file = "topics: {"
	for _, name := range topics.Names() {
		file += fmt.Sprintf("%q: {absent: true}, ", name)
	}
	c.Exec(m.line(c, m.Chronik, "apply - --yes", file+"}"))
}

func (m *pair) plansManyTopics(c *harness.Check) {
	var file strings.Builder
	file.WriteString("topics:\n")
	for i := range 5000 {
		fmt.Fprintf(&file, "  many-%d: {partitions: 1, replicas: 1, settings: {retention.ms: 3d, cleanup.policy: delete}}\n", i)
	}
	for i, s := range []*sites.Site{m.Chronik, m.Kafka.Site} {
		var times []string
		for _, verb := range []string{"apply", "plan", "plan", "plan"} {
			began := time.Now()
			c.Exec(m.line(c, s, verb+" -", file.String()))
			times = append(times, fmt.Sprintf("%s %.2f s", verb, time.Since(began).Seconds()))
		}
		fmt.Println([]string{"chronik:", "Kafka:"}[i], strings.Join(times, ", "))
	}
}
