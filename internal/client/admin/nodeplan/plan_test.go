package nodeplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/model"
)

// state makes nodes 1, 2, … of letters: V votes, L does not, and lower case is down. Each list of
// replicas is a partition, led by the first that is up.
func state(nodes string, partitions ...[]int32) *survey.State {
	s := &survey.State{Leader: 1}
	for i, letter := range nodes {
		n := survey.Node{ID: int32(i + 1), Address: "host", State: survey.Up, Role: client.RoleLearner}
		if letter == 'V' || letter == 'v' {
			n.Role = client.RoleVoter
		}
		if letter >= 'a' {
			n.State = survey.Down
		}
		s.Nodes = append(s.Nodes, n)
	}
	for i, replicas := range partitions {
		p := survey.Partition{Name: model.TopicPartition{Topic: "t", Partition: model.Partition(i)}, Replicas: replicas, Leader: -1}
		for _, id := range slices.Backward(replicas) {
			n := &s.Nodes[id-1]
			n.Replicas++
			if n.Serves() {
				p.Leader = id
			} else {
				n.OutOfSync++
			}
		}
		s.Partitions = append(s.Partitions, p)
	}
	return s
}

// apply does to a state what a step does to a cluster.
func apply(s *survey.State, st Step) {
	if s.Node(st.Node).State == "" {
		s.Nodes = append(s.Nodes, survey.Node{ID: st.Node, Address: "host"})
	}
	i := slices.IndexFunc(s.Nodes, func(n survey.Node) bool { return n.ID == st.Node })
	switch n := &s.Nodes[i]; st.Action {
	case AwaitNode:
		n.State = survey.Up
	case AwaitSync:
		n.OutOfSync = 0
	case AddVote:
		n.Role = client.RoleVoter
	case RemoveVote:
		n.Role = client.RoleLearner
	case Cordon, Uncordon:
		n.Cordoned = st.Action == Cordon
	case Drain:
		n.Replicas = 0
	default:
		s.Nodes = slices.Delete(s.Nodes, i, i+1)
	}
}

type planner func(*Plan, *survey.State) error

func removing(id int32, fewer bool) planner {
	return func(p *Plan, s *survey.State) error { return p.Remove(s, id, fewer) }
}

func replacing(old, successor int32) planner {
	return func(p *Plan, s *survey.State) error { return p.Replace(s, old, successor) }
}

func draining(id int32) planner {
	return func(p *Plan, s *survey.State) error { return p.Drain(s, id) }
}

func cordoned(s *survey.State, id int32) *survey.State {
	s.Nodes[id-1].Cordoned = true
	return s
}

func renewing(id int32) planner {
	return func(p *Plan, s *survey.State) error { return p.Renew(s, id) }
}

func joining(vote *bool, ids ...int32) planner {
	return func(p *Plan, s *survey.State) error { p.Join(s, ids, vote, true); return nil }
}

// Each plan is interrupted after each step. It must keep the quorum, and go on with the rest.
func TestPlansResumeAfterEveryStep(t *testing.T) {
	f := func(s *survey.State, fill planner, steps string) {
		t.Helper()
		for want := strings.Fields(steps); ; want = want[1:] {
			p := New()
			err := cmp.Or(CheckChangeable(s), fill(p, s))
			var got []string
			for _, st := range p.Steps {
				got = append(got, strings.TrimSuffix(fmt.Sprintf("%s:%d", st.Action, st.Node), ":-1"))
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("planned %v, %v; want %v", got, err, want)
				return
			}
			if len(want) == 0 || p.Steps[0].Action == Balance {
				return
			}
			apply(s, p.Steps[0])
		}
	}
	three := []int32{1, 2, 3}
	f(state("VVV"), joining(nil, 4), "await_node:4 balance")
	f(state("V"), joining(nil, 2), "await_node:2")
	f(state("VL"), joining(nil, 3), "await_node:3 add_vote:3 add_vote:2 balance")
	f(state("VLL"), joining(new(false), 2, 3), "balance")
	f(state("VVVLL"), joining(new(true), 4, 5), "add_vote:4 add_vote:5 balance")
	f(state("VVVL", []int32{4}), draining(4), "cordon:4 drain:4")
	f(state("VVVl", []int32{4, 1}), draining(4), "drain:4")
	f(cordoned(state("VVVL"), 4), joining(nil, 4), "uncordon:4 balance")
	f(state("VVVL", []int32{4}), removing(4, false), "drain:4 unregister:4")
	f(state("VVvLL", three), removing(3, false), "drain:3 add_vote:4 remove_vote:3 unregister:3")
	f(state("VLL"), removing(1, false), "add_vote:2 remove_vote:1 unregister:1")
	f(state("VVV"), removing(3, true), "remove_vote:3 unregister:3")
	f(state("VVv", three), replacing(3, 4), "await_node:4 drain:3 add_vote:4 remove_vote:3 unregister:3")
	f(state("V", []int32{1}), replacing(1, 2), "await_node:2 drain:1 add_vote:2 remove_vote:1 unregister:1")
	f(state("VVVLL"), replacing(4, 5), "unregister:4")
	f(state("VVv", three), renewing(3), "remove_vote:3 await_node:3 add_vote:3 await_sync:3")
	f(state("VVVl", []int32{4, 1}), renewing(4), "await_node:4 await_sync:4")
}

func TestPlansRefuseToLoseDataOrTheQuorum(t *testing.T) {
	f := func(s *survey.State, fill planner, want string) {
		t.Helper()
		if err := cmp.Or(CheckChangeable(s), fill(New(), s)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want %q", err, want)
		}
	}
	f(state("V"), removing(1, true), "only node")
	f(state("Vvv"), joining(nil, 4), "no leader with a majority")
	f(state("VVVl", []int32{1, 2, 3}), removing(3, true), "can take the replicas of t-0")
	f(cordoned(state("VVVL", []int32{1, 2, 3}), 4), draining(3), "not cordoned can take")
	f(state("VVV", []int32{1, 2, 3}), draining(3), "too few nodes to empty node 3")
	f(state("VVV", []int32{1, 2, 3}), draining(3), "chronik node join NEW")
	f(state("VVVl", []int32{4}), removing(4, false), "only copy of records in t-0")
	f(state("VVv", []int32{3}), renewing(3), "only copy")
	f(state("VVv", []int32{3}), replacing(3, 4), "only copy")
	f(state("VVV"), removing(3, false), "--fewer-voters")
	f(state("VVV"), replacing(3, 2), "--fewer-voters")
	f(state("VVv"), removing(2, true), "quorum would be lost")
	f(state("Vl"), removing(1, false), "quorum would be lost")
	f(state("VVV"), replacing(7, 8), "no node 7")
}
