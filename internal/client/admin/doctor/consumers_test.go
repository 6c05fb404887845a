package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

func groupAt(state string, p insight.PartitionLag) []*groups.Summary {
	p.Topic, p.Records = "t", new(int64(1))
	return []*groups.Summary{{Group: "g", State: state, Lag: insight.Lag{p}, LagCauses: insight.Lag{p}.Causes()}}
}

func TestGroups(t *testing.T) {
	f := expect(t, GroupsName)
	f(Warning, `before they were read by group "g"`, func(c testFacts) { c.Groups = groupAt("Stable", insight.PartitionLag{Deleted: 2}) })
	f(Note, "stopped group", func(c testFacts) { c.Groups = groupAt("Empty", insight.PartitionLag{Deleted: 2}) })
	f(OK, "", func(c testFacts) { c.Groups = groupAt("Stable", insight.PartitionLag{Deleted: 1}) })
	f(Note, "no committed offset", func(c testFacts) { c.Groups = groupAt("Stable", insight.PartitionLag{Offset: -1}) })
	f(Warning, `dropped by share group "g" (records: 6)`, func(c testFacts) {
		for i := range 2 {
			c.Nodes[i].Report = &nodeinfo.Report{Discards: []nodeinfo.Discards{{Group: "g", Records: 3}}}
		}
	})
	for status, mirrored := range map[Status]bool{Warning: false, Note: true} {
		f(status, `not written for share group "g"`, func(c testFacts) {
			c.DeadLetters = []nodeinfo.DeadLetterProblem{{Group: "g", Reason: "there is no topic", Mirrored: mirrored}}
		})
	}
	f(Unchecked, "were not read", func(c testFacts) { c.GroupsErr = errors.New("no") })
	facts := healthy()
	facts.GroupsErr, facts.TransactionsErr = kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed
	if r := Examine(facts, nil); r.Status != Note {
		t.Errorf("without rights on groups and transactions: %v", r)
	}
}

func TestTransactions(t *testing.T) {
	open := func(count int, ageMs int64, state string) func(testFacts) {
		return func(c testFacts) {
			c.Groups = groupAt(state, insight.PartitionLag{Blocked: true})
			for i := range 2 * count {
				c.Transactions = append(c.Transactions, transactions.OpenTransaction{
					Topic: "t", Partition: int32(i), ProducerID: new(int64(i / 2)),
					ID:    new(fmt.Sprint("job", i/2)),
					AgeMs: &ageMs, TimeoutMs: new(int32(900_000)),
				})
			}
		}
	}
	f := expect(t, TransactionsName)
	f(OK, "", open(1, 100, "Stable"))
	f(Note, `5s in partitions t-0, t-1, and holds up group "g"`, open(1, 5000, "Stable"))
	f(Note, "txn abort job0", open(1, 70_000, "Empty"))
	f(Warning, "2 more transactions", open(7, 70_000, "Stable"))
}

func TestCausesComeFirstAndOnlyPossibleCommandsAreSuggested(t *testing.T) {
	f := func(first, absent string, change func(*Facts)) {
		t.Helper()
		facts := healthy()
		facts.Partitions = append(facts.Partitions, survey.Partition{Leader: 3, Replicas: []int32{3}, ISR: []int32{3}})
		facts.Topics = append(facts.Topics, Topic{Name: "single", Partitions: facts.Partitions[1:]})
		change(facts)
		if r := Examine(facts, nil); !strings.Contains(r.FixFirst, first) || strings.Contains(fmt.Sprint(r), absent) {
			t.Errorf("want %q first, and no %q: %v", first, absent, r)
		}
	}
	f("node 3: down", "chronik node", func(f *Facts) { f.Nodes[2].State, f.Topics[1].Partitions[0].Leader = survey.Down, -1 })
	f("node 2: down", "cluster balance", func(f *Facts) { f.Nodes[1].State = survey.Down })
	f("does not serve", "node drain", func(f *Facts) { f.Nodes[0].Probe.Failed = []string{"t-0"} })
	f("free", "cluster balance", func(f *Facts) {
		f.Nodes[2].Host.Directories[0].Full, f.Nodes[0].Probe.Failed = true, []string{"t-0"}
	})
	f("quorum is lost", "chronik topic", func(f *Facts) {
		f.Lost, f.Nodes[0].Host.Directories[0].Full = &client.NoQuorumError{Node: 1}, true
	})
}
