package nodetest_test

import (
	"log/slog"
	"testing"

	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Operators search for these messages and attributes, and build alerts on them.
func TestTheLogTellsOfCommitsAndOfAnElection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var log logtest.Buffer
		expect := func(level, message string, attributes ...string) {
			t.Helper()
			texts := append(attributes, "level="+level, `msg="`+message+`"`)
			require.Until(t, "a node logs "+message, func() bool { return log.Has(texts...) })
		}
		cluster := virtual.StartCluster(t, log.Logger(slog.LevelDebug), nil)
		expect("INFO", "Raft cluster initialized", `voters="[1 2 3]"`)
		expect("INFO", "Raft state", "state=Leader", "term=")
		expect("INFO", "Raft state", "state=Follower", "term=")
		expect("INFO", "Applying command", "type=RegisterBroker")

		client := cluster.Client()
		client.EnsureTopicOn("t", [][]int32{{1, 2, 3}})
		expect("INFO", "Applying command", "type=CreateTopics")
		client.Write("t", "a")
		expect("DEBUG", "acks=-1 registered", "partition=t-0", "offset=1", `isr="[1 2 3]"`, "quorum=2")
		expect("DEBUG", "ISR quorum reached", "partition=t-0", "offset=1", `isr="[1 2 3]"`, "quorum=2")
		expect("DEBUG", "ACK sent to leader", "partition=t-0", "offset=1")

		cutOff(cluster, 1, true)
		expect("INFO", "Leader timeout", "partition=t-0", "leader=1")
		expect("INFO", "Electing first ISR member as leader", "partition=t-0", "node=2")
		expect("INFO", "Elected new leader", "partition=t-0", "node=2", "epoch=")
		expect("INFO", "ISR updated", "partition=t-0", `isr="[2 3]"`)
		cluster.Nodes[1].Client().Write("t", "b")
		expect("DEBUG", "ISR quorum reached", "partition=t-0", "offset=2", `isr="[2 3]"`, "quorum=2")

		cutOff(cluster, 1, false)
		expect("INFO", "Caught up with leader at offset", "partition=t-0", "offset=2")
		expect("INFO", "Applying command", "type=AlterISR")
		cluster.Stop(2)
		expect("INFO", "Handed leadership over")
		if log.Has("level=ERROR") {
			t.Errorf("nobody has to act, yet the log has an error:\n%s", log.String())
		}
	})
}
