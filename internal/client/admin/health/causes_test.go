package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// kill takes node 3 out of the cluster and the ISR.
func (c cluster) kill() {
	c.Nodes[2].State, c.Nodes[2].Report, c.Nodes[2].Unheard, c.p.ISR = survey.Down, nil, true, []int32{1, 2}
}

// partition adds a partition of the topic u, which is led by its first in-sync replica.
func (c cluster) partition(replicas []int32, isr ...int32) {
	name := model.TopicPartition{Topic: "u", Partition: model.Partition(len(c.Partitions) - 1)}
	c.Partitions = append(c.Partitions, survey.Partition{Name: name, Leader: isr[0], Replicas: replicas, ISR: isr})
}

func TestOneCauseIsOneFinding(t *testing.T) {
	// want has the kind of each cause, and in brackets those of the findings that it explains.
	f := func(want string, served int, change func(cluster)) {
		t.Helper()
		c := healthy()
		change(c)
		v := Examine(c.State)
		var got []string
		for _, cause := range v.Causes() {
			var effects []Kind
			for _, f := range v.Findings {
				if f.Cause == cause.Reason && f.CausedBy == cause.Kind {
					effects = append(effects, f.Kind)
				}
			}
			got = append(got, fmt.Sprint(cause.Kind, effects))
		}
		if text := strings.Join(got, " "); text != want || v.Served != served {
			t.Errorf("got %s with %d served\nwant %s with %d", text, v.Served, want, served)
		}
	}
	f("node_down[voter_unheard under_replicated]", 1, cluster.kill)
	f("node_down[voter_unheard partitions_offline under_replicated]", 1, func(c cluster) { c.kill(); c.partition([]int32{3}, 3) })
	f("node_down[voter_unheard under_replicated] under_replicated[]", 2, func(c cluster) { c.kill(); c.partition([]int32{1, 2}, 1) })
	f("under_min_isr[] node_down[voter_unheard]", 0, func(c cluster) { c.kill(); c.p.ISR = []int32{1} })
	f("node_down[voter_unheard under_min_isr]", 0, func(c cluster) {
		c.kill()
		c.Nodes, c.p.Replicas, c.p.ISR = append(c.Nodes, survey.Node{ID: 4, State: survey.Down}), []int32{1, 3, 4}, []int32{1}
	})
	f("no_quorum[node_silent node_down under_min_isr]", 0, func(c cluster) {
		c.kill()
		c.Nodes[1].State, c.Lost = survey.Unreachable, &client.NoQuorumError{Node: 1}
	})
	f("node_silent[]", 1, func(c cluster) { c.Nodes[0].State = survey.Unreachable })
	f("node_silent[] under_replicated[]", 1, func(c cluster) { c.Nodes[2].State, c.p.ISR = survey.Unreachable, []int32{1, 2} })

	behind := func(change func(*nodeinfo.Machine)) func(cluster) {
		return func(c cluster) {
			c.p.Leader, c.p.ISR, c.p.Stalled = 2, []int32{2, 3}, []int32{1}
			change(c.r.Machine)
		}
	}
	f("replicas_stalled[under_replicated]", 1, behind(func(*nodeinfo.Machine) {}))
	f("disk_full[replicas_stalled under_replicated]", 1, behind(func(m *nodeinfo.Machine) { m.Disks = []nodeinfo.Disk{{Full: true}} }))
	f("disk_full[]", 0, func(c cluster) { c.r.Machine.Disks = []nodeinfo.Disk{{Full: true}} })
	f("slow_disk[replicas_stalled under_replicated]", 1, behind(func(m *nodeinfo.Machine) { m.Alarms = []nodeinfo.Alarm{{Kind: nodeinfo.SlowDisk}} }))
	f("replicas_unopened[replicas_stalled under_replicated]", 1, behind(func(m *nodeinfo.Machine) { m.Unopened = 1 }))
	damage := func(topic string) func(*nodeinfo.Machine) {
		return func(m *nodeinfo.Machine) {
			m.Unopened, m.Alarms = 1, []nodeinfo.Alarm{{Kind: nodeinfo.DamagedReplica, Topic: topic, Closed: true}}
		}
	}
	f("damaged_replica[replicas_unopened replicas_stalled under_replicated]", 1, behind(damage("t")))
	f("damaged_replica[replicas_unopened] replicas_stalled[under_replicated]", 1, behind(damage("other")))
	f("replicas_lost[under_replicated]", 1, func(c cluster) { c.p.ISR, c.p.Lost = []int32{1, 2}, []int32{3} })
	f("partitions_offline[replicas_lost replicas_lost]", 0, func(c cluster) { c.p.Leader, c.p.ISR, c.p.Lost = -1, []int32{3}, []int32{1, 2} })
	f("store_fails[restore_point_old store_fails store_fails]", 1, func(c cluster) {
		for _, n := range c.Nodes {
			n.Report.Store = &nodeinfo.Store{URL: "s3://b", LostMillis: 1e6, Failure: &nodeinfo.Failure{Since: int64(n.ID), Error: "refused"}}
		}
	})
}

func TestTheNextStepFitsHowTheNodesAreRun(t *testing.T) {
	f := func(first, second nodeinfo.Starter, listens bool, advice string, commands ...string) {
		t.Helper()
		c := healthy()
		c.kill()
		c.r.Machine.StartedBy, c.Nodes[1].Report.Machine.StartedBy, c.Nodes[2].Listens = first, second, listens
		if got := Examine(c.State).Causes(); len(got) != 1 || !strings.Contains(got[0].Remedy, advice) || !slices.Equal(got[0].Commands, commands) {
			t.Errorf("got %+v", got)
		}
	}
	f(nodeinfo.BySystemd, nodeinfo.BySystemd, false, "Start node 3.", "systemctl start chronik")
	f(nodeinfo.BySystemd, "", false, "Start node 3.", "systemctl start chronik")
	f(nodeinfo.BySystemd, nodeinfo.ByHand, false, "the same settings")
	f("", "", false, "the same settings")
	f(nodeinfo.ByHand, nodeinfo.ByDev, false, "chronik-server dev shows the command, unless you added the node by hand")
	f(nodeinfo.ByContainer, nodeinfo.ByContainer, false, "the same container")
	f(nodeinfo.ByKubernetes, nodeinfo.ByKubernetes, false, "restarts a pod", "kubectl describe pod POD")
	f(nodeinfo.ByKubernetes, nodeinfo.ByKubernetes, true, "is starting", "kubectl logs POD")
	f(nodeinfo.BySystemd, nodeinfo.BySystemd, true, "is starting", "journalctl -u chronik")
	f(nodeinfo.ByHand, nodeinfo.ByHand, true, "standard error")
}

func TestNodesWithoutAStoreAreOneFindingThatFitsDev(t *testing.T) {
	c := healthy()
	for _, n := range c.Nodes {
		n.Report.Store, n.Report.Machine.StartedBy = &nodeinfo.Store{Bytes: 1}, nodeinfo.ByDev
	}
	got := Examine(c.State).Causes()
	if len(got) != 1 || got[0].Reason != "nodes 1, 2, 3 have no remote.storage.url" ||
		!slices.Equal(got[0].Commands, []string{"chronik-server dev -o remote.storage.url=URL"}) {
		t.Errorf("got %+v", got)
	}
}
