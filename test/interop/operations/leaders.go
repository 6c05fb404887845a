package operations

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// elections runs checks in which a partition loses its whole ISR.
type elections struct{ *reassignments }

// RunLeaders has Kafka's tools elect leaders uncleanly, on demand and by the setting.
func RunLeaders(s *harness.Suite) {
	s.OnOwnNodes(nil, func(own *harness.OwnCluster) {
		own.ExpectedErrors = []string{uncleanLine}
		l := &elections{&reassignments{OwnCluster: own}}
		own.Check("leader-election: unclean", l.electsOnDemand)
		own.Check("leader-election: unclean, and nobody is there", l.electsNobody)
		own.Check("unclean.leader.election.enable of a topic", l.electsBySetting)
		own.Check("unclean.leader.election.enable for all brokers", l.setsDefault)
		own.Check("the log says what may be lost", l.logsElections)
	})
}

// uncleanLine is in what the active controller and the new leader log of an unclean election.
const uncleanLine = "committed records may be lost"

// logsElections checks that each of the two elections is logged twice: by the active controller and by the new leader.
func (l *elections) logsElections(c *harness.Check) {
	said := map[string]int{}
	for _, n := range l.Nodes {
		for line := range strings.Lines(c.ReadLog(n)) {
			if !strings.Contains(line, uncleanLine) {
				continue
			}
			c.Matches(line, `"level":"ERROR".*"leader":2,"epoch":\d+,"in_sync_before":\[1\],"lost_before":(null|\[\]),"from":\d+,`+
				`"leader_log_end":100`)
			for _, topic := range []string{"on-demand", "by-setting"} {
				if strings.Contains(line, topic) {
					said[topic]++
				}
			}
		}
	}
	c.Equal("lines of the logs", fmt.Sprint(said), "map[by-setting:2 on-demand:2]")
}

// createLeaderless creates a topic without a leader. Node 1 has all records and is down; node 2 is up and has only half of
// them.
func (l *elections) createLeaderless(c *harness.Check, topic string) {
	c.CreateTopic(topic, "--replica-assignment", "1:2", "--config", "min.insync.replicas=1")
	l.AwaitFullISRs(c, topic)
	c.Produce(topic, checks.Text(checks.Numbers(1, 100)))
	c.NoError(l.Node(2).Kill())
	l.awaitLeader(c, topic, []int{1, 3}, 1, 1)
	c.Produce(topic, checks.Text(checks.Numbers(101, 200)))
	c.NoError(l.Node(1).Kill())
	c.NoError(l.Start(c.Ctx, 2))
	l.awaitLeader(c, topic, []int{2, 3}, -1, 1)
}

// awaitLeader waits until the nodes report this leader and ISR for a topic's only partition.
func (l *elections) awaitLeader(c *harness.Check, topic string, nodes []int, leader int, isr ...int) {
	_, err := l.View.AwaitTopic(c.Ctx, topic, nodes, func(p []cluster.Partition) error {
		if len(p) != 1 || p[0].Leader != leader || !slices.Equal(slices.Sorted(slices.Values(p[0].ISR)), isr) {
			return fmt.Errorf("topic %s: %+v, want leader %d and %v in sync", topic, p, leader, isr)
		}
		return nil
	})
	c.NoError(err)
}

// comesBack restarts node 1, which must truncate the records that the new leader lacks, and then serve the same ones.
func (l *elections) comesBack(c *harness.Check, topic string) {
	c.Produce(topic, checks.Text(checks.Numbers(201, 300)))
	c.NoError(l.Start(c.Ctx, 1))
	l.awaitLeader(c, topic, []int{1, 2, 3}, 2, 1, 2)
	want := checks.Text(slices.Concat(checks.Numbers(1, 100), checks.Numbers(201, 300)))
	read := func() string { return c.KcatConsume(topic) }
	c.Equal("records of the leader", read(), want)
	// On a machine that is so busy that node 2 is fenced for a moment, node 1 leads already.
	c.Matches(c.Kafka("leader-election", "--election-type", "preferred", "--topic", topic, "--partition", "0"),
		`^(Successfully completed leader election \(PREFERRED\)|Valid replica already elected) for partitions `+topic+`-0$`)
	l.awaitLeader(c, topic, []int{1, 2, 3}, 1, 1, 2)
	c.Equal("records of who was in sync before", read(), want)
}

func (l *elections) electsOnDemand(c *harness.Check) {
	topic := c.Topic("on-demand")
	l.createLeaderless(c, topic)
	named := func(how string) []string {
		return []string{"--election-type", how, "--topic", topic, "--partition", "0"}
	}
	c.Matches(c.KafkaFails("leader-election", named("preferred")...), `PreferredLeaderNotAvailableException`)
	c.Matches(c.Kafka("topics", "--describe", "--unavailable-partitions", "--topic", topic), `Leader: none`)
	c.Matches(c.Kafka("leader-election", named("unclean")...),
		`^Successfully completed leader election \(UNCLEAN\) for partitions `+topic+`-0$`)
	l.awaitLeader(c, topic, []int{2, 3}, 2, 2)
	c.Matches(c.Kafka("leader-election", named("unclean")...), `^Valid replica already elected for partitions `+topic+`-0$`)
	l.comesBack(c, topic)
}

// electsNobody requests an election while the only replica is down and the metadata quorum still has a majority.
func (l *elections) electsNobody(c *harness.Check) {
	topic := c.Topic("nobody")
	l.createAssigned(c, topic, 1)
	c.NoError(l.Node(1).Kill())
	l.awaitLeader(c, topic, []int{2, 3}, -1, 1)
	out := c.KafkaFails("leader-election", "--election-type", "unclean", "--topic", topic, "--partition", "0")
	c.Matches(out, `EligibleLeadersNotAvailableException`)
	c.NoError(l.Start(c.Ctx, 1))
	l.AwaitFullISRs(c, topic)
}

// electsBySetting enables unclean elections for a topic while it has no leader.
func (l *elections) electsBySetting(c *harness.Check) {
	topic := c.Topic("by-setting")
	l.createLeaderless(c, topic)
	entity := []string{"--entity-type", "topics", "--entity-name", topic}
	c.Kafka("configs", append(entity, "--alter", "--add-config", "unclean.leader.election.enable=true")...)
	l.awaitLeader(c, topic, []int{2, 3}, 2, 2)
	c.Matches(c.Kafka("configs", append(entity, "--describe")...),
		`unclean\.leader\.election\.enable=true sensitive=false synonyms=\{DYNAMIC_TOPIC_CONFIG:unclean\.leader\.election\.enable=`+
			`true, DEFAULT_CONFIG:unclean\.leader\.election\.enable=false\}`)
	l.comesBack(c, topic)
}

func (l *elections) setsDefault(c *harness.Check) {
	topic := c.Topic("default")
	l.createAssigned(c, topic, 1, 2)
	entity := []string{"--entity-type", "brokers", "--entity-default"}
	c.Kafka("configs", append(entity, "--alter", "--add-config", "unclean.leader.election.enable=true")...)
	c.Eventually(func() error {
		out := c.Kafka("configs", "--entity-type", "topics", "--entity-name", topic, "--describe", "--all")
		if !strings.Contains(out, "unclean.leader.election.enable=true sensitive=false "+
			"synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:unclean.leader.election.enable=true") {
			return errors.New(out)
		}
		return nil
	})
	c.Kafka("configs", append(entity, "--alter", "--delete-config", "unclean.leader.election.enable")...)
}
