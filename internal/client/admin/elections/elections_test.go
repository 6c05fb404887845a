package elections

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// A request that waits for the quorum reaches the new controller before that fences the failed leader. Its answer,
// ELECTION_NOT_NEEDED, is the same as for a leader that has come back.
func TestAnUncleanElectionFailsIfThePartitionStaysOffline(t *testing.T) {
	name := model.TopicPartition{Topic: "orders"}
	alarmed := func(a nodeinfo.Alarm) survey.Node {
		return survey.Node{ID: 1, State: survey.Up, Report: &nodeinfo.Report{Machine: &nodeinfo.Machine{Alarms: []nodeinfo.Alarm{a}}}}
	}
	up, notNeeded := survey.Node{ID: 1, State: survey.Up}, Result{NotNeeded: true}
	for what, c := range map[string]struct {
		answer    Result
		leader    int32
		node      survey.Node
		failure   string
		refilling bool
	}{
		"elected":                       {leader: 1, node: up},
		"elected, and the view is old":  {leader: -1, node: up},
		"refused":                       {answer: Result{Err: kerr.EligibleLeadersNotAvailable}, leader: -1, node: up, failure: "ELIGIBLE"},
		"the leader has come back":      {answer: notNeeded, leader: 1, node: up},
		"the leader was fenced since":   {answer: notNeeded, leader: -1, node: up, failure: "no election was held"},
		"the leader is not fenced yet":  {answer: notNeeded, leader: 1, node: survey.Node{ID: 1, State: survey.Unreachable}, failure: "no election was held"},
		"the leader is closed":          {leader: 1, node: alarmed(nodeinfo.Alarm{Topic: "orders", Closed: true, Reason: "Damaged."}), failure: "Damaged."},
		"the leader refills":            {leader: 1, node: alarmed(nodeinfo.Alarm{Topic: "orders", Closed: true, Refilling: true}), refilling: true},
		"another partition is closed":   {leader: 1, node: alarmed(nodeinfo.Alarm{Topic: "orders", Partition: 1, Closed: true})},
		"the leader serves, with alarm": {leader: 1, node: alarmed(nodeinfo.Alarm{Topic: "orders"})},
	} {
		s := seen{&survey.State{Nodes: []survey.Node{c.node}}, map[model.TopicPartition]int32{name: c.leader}}
		results := []Result{{Name: name, NotNeeded: c.answer.NotNeeded, Err: c.answer.Err}}
		refilling := s.judge(results)
		err := results[0].Err
		if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) || refilling != c.refilling {
			t.Errorf("%s: %v, refilling %v; want %q, %v", what, err, refilling, c.failure, c.refilling)
		}
	}
}
