package health

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// cluster is the state of three nodes and one partition, with shortcuts to the partition and to node 1's report.
type cluster struct {
	*survey.State
	p *survey.Partition
	r *nodeinfo.Report
}

func healthy() cluster {
	s := &survey.State{Leader: 1, Chronik: true, Partitions: []survey.Partition{
		{Name: model.TopicPartition{Topic: "t"}, Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, MinISR: 2},
	}}
	for id := int32(1); id <= 3; id++ {
		s.Nodes = append(s.Nodes, survey.Node{
			ID: id, Address: "host", State: survey.Up, Role: client.RoleVoter,
			Report: &nodeinfo.Report{Node: id, Machine: &nodeinfo.Machine{Alarms: []nodeinfo.Alarm{}, StartedBy: nodeinfo.BySystemd}},
		})
	}
	return cluster{s, &s.Partitions[0], s.Nodes[0].Report}
}

// expect changes a healthy cluster, and checks its status. The verdict must have each text, and lack those that begin with "!".
func expect(t *testing.T, want Status, change func(cluster), texts ...string) {
	t.Helper()
	c := healthy()
	change(c)
	v := Examine(c.State)
	said := fmt.Sprint(v.Reasons(), v.Unchecked())
	for _, f := range v.Findings {
		said += fmt.Sprintln(f.Kind, f.Severity, f.Headline(), f.Meaning, f.Remedy, f.Commands, f.IfGone)
		if f.Area == "" || f.Meaning == "" || f.Remedy == "" {
			t.Errorf("%+v lacks an area, a meaning or a remedy", f)
		}
	}
	if v.Status != want || (want == Healthy) != (len(v.Reasons()) == 0) {
		t.Errorf("got %s, want %s: %s", v.Status, want, said)
	}
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(said, text) == lacks {
			t.Errorf("has %q: %t, in %s", text, lacks, said)
		}
	}
}

func TestNodesAndVoters(t *testing.T) {
	expect(t, Healthy, func(cluster) {}, "[] []")
	expect(t, Degraded, func(c cluster) { c.Nodes[2].State = survey.Down }, "node 3 is down", "node replace 3 NEW")
	expect(t, Degraded, func(c cluster) {
		c.Nodes[2].State, c.Nodes[2].Unheard, c.p.ISR, c.r.Machine.HungNodes = survey.Down, true, c.p.ISR[:2], []int32{3}
	}, "node 3 runs, but its disk hangs", "Check the disk", "!Start", "!systemctl start")
	expect(t, Degraded, func(c cluster) {
		c.Nodes[2].State, c.Nodes[2].Unheard, c.p.ISR, c.r.Machine.StaleNodes = survey.Down, true, c.p.ISR[:2], []int32{3}
	}, "node 3 runs, but cannot lead: it applies no metadata", "!Start", "!systemctl start")
	expect(t, Degraded, func(c cluster) { c.Nodes[0].State = survey.Unreachable }, "node 1 does not answer", "!node_down", "!Start", "!leader")
	expect(t, Unavailable, func(c cluster) { c.Leader, c.Nodes[1].State, c.Nodes[2].State = -1, survey.Unreachable, survey.Down },
		"no answer from nodes 2, 3", "![chronik", "!chronik node")
	expect(t, Degraded, func(c cluster) { c.Nodes[2].Unheard = true }, "does not hear", "!remove-controller")
	expect(t, Degraded, func(c cluster) { c.Nodes[2].Role = client.RoleLearner }, "a voter is missing", "add-controller 3")
	expect(t, Healthy, func(c cluster) { c.Nodes[2].Role, c.Chronik = client.RoleLearner, false })
	expect(t, Healthy, func(c cluster) { c.Nodes[1].Role, c.Nodes[2].Role = client.RoleLearner, client.RoleLearner })
}

func TestNodesThatOnlyVoteAreUpWhileTheyFetch(t *testing.T) {
	var s survey.State
	s.AddQuorum(&client.Quorum{LeaderID: 1, CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
		{ReplicaID: 1, LastFetchTimestamp: 60_000}, {ReplicaID: 2, LastFetchTimestamp: 59_000}, {ReplicaID: 3, LastFetchTimestamp: 1_000},
	}})
	if v := Examine(&s); v.Status != Degraded || !slices.Equal(s.Down(), []int32{3}) || s.Nodes[1].Unheard || !s.Nodes[2].Unheard {
		t.Errorf("got %+v", v)
	}
}

func TestReplicas(t *testing.T) {
	expect(t, Healthy, func(c cluster) { c.p.ISR, c.p.Adding = c.p.ISR[:2], []int32{3} })
	expect(t, Degraded, func(c cluster) { c.p.ISR, c.p.Adding, c.p.Stalled = c.p.ISR[:2], []int32{3}, []int32{3} }, "node 3 is stalled")
	expect(t, Degraded, func(c cluster) { c.p.ISR = c.p.ISR[:2] }, "out of sync: t-0")
	expect(t, Degraded, func(c cluster) { c.p.ISR, c.p.Lost = c.p.ISR[:2], []int32{3} }, "node 3 may have lost records of partition t-0")
	expect(t, Unavailable, func(c cluster) { c.p.ISR = c.p.ISR[:1] }, "min.insync.replicas")
	expect(t, Unavailable, func(c cluster) { c.p.ISR, c.p.MinISR, c.p.Refuses = c.p.ISR[:1], 0, true }, "min.insync.replicas")
}

func TestAnUncleanElectionIsTheLastResort(t *testing.T) {
	twoLost := func(c cluster) { c.p.Leader, c.p.ISR, c.p.Lost = -1, []int32{3}, []int32{1, 2} }
	expect(t, Unavailable, twoLost, "chronik cluster elect --unclean t:0")
	expect(t, Unavailable, func(c cluster) { c.p.Leader = -1 }, "takes a moment", "!unclean")
	expect(t, Unavailable, func(c cluster) { twoLost(c); c.Nodes[2].State = survey.Down }, "Start node 3.", "!unclean", "!node replace")
	expect(t, Unavailable, func(c cluster) { twoLost(c); c.r.Machine = nil }, "!unclean")
	expect(t, Unavailable, func(c cluster) { twoLost(c); c.Nodes[2].State = survey.Unreachable }, "!unclean", "!Start")
	expect(t, Unavailable, func(c cluster) {
		twoLost(c)
		c.r.Machine.Alarms = []nodeinfo.Alarm{{Kind: nodeinfo.DamagedReplica, Topic: "t", Reason: "Bad.", Remedy: "Repair."}}
	}, "how to repair it", "!unclean")
}

func TestAPartitionWhoseLeaderIsClosedIsOffline(t *testing.T) {
	damage := func(leader int32, closed bool) func(cluster) {
		return func(c cluster) {
			c.p.Leader = leader
			c.r.Machine.Alarms = []nodeinfo.Alarm{{Kind: nodeinfo.DamagedReplica, Topic: "t", Closed: closed, Reason: "Bad.", Remedy: "Repair."}}
			c.AddReported()
		}
	}
	expect(t, Unavailable, damage(1, true), "without a leader: t-0", "!unclean")
	expect(t, Degraded, damage(1, false))
	expect(t, Degraded, damage(2, true))
}

func TestAlarms(t *testing.T) {
	raise := func(kind nodeinfo.AlarmKind, count int) func(cluster) {
		return func(c cluster) {
			c.r.Machine.Alarms = slices.Repeat([]nodeinfo.Alarm{{Kind: kind, Topic: "t", Reason: "Why.", Remedy: "How."}}, count)
		}
	}
	expect(t, Degraded, raise(nodeinfo.DamagedReplica, 1), "critical node 1 has a damaged replica in partition t-0 Why. How.", "!more")
	expect(t, Degraded, raise(nodeinfo.CommittedRecordsKept, 10_000), "and 9995 more")
	expect(t, Degraded, raise(nodeinfo.SlowDisk, 1), "warning node 1 has a slow disk")
	expect(t, Degraded, raise(nodeinfo.CannotLead, 1), "warning node 1 cannot lead")
	expect(t, Degraded, raise("of_a_later_release", 1), "has the alarm of_a_later_release")
	expect(t, Healthy, raise(nodeinfo.RecordsSetAside, 1), "note node 1 keeps records")
	expect(t, Healthy, raise(nodeinfo.DamagedCopyKept, 1), "note node 1 keeps a damaged copy")
}

func TestMachines(t *testing.T) {
	full := []nodeinfo.Disk{{}, {Full: true}}
	expect(t, Unavailable, func(c cluster) { c.r.Machine.Disks = full }, "full disk")
	expect(t, Degraded, func(c cluster) { c.r.Machine.Disks, c.p.Leader = full, 2 }, "full disk")
	expect(t, Healthy, func(c cluster) { c.r.Machine.Disks = []nodeinfo.Disk{{TotalBytes: 1000, FreeBytes: 40}} }, "nearly full")
	expect(t, Degraded, func(c cluster) { c.r.Machine.Unopened = 2 }, "cannot open 2")
	expect(t, Healthy, func(c cluster) { c.r.Machine.Renewals = []nodeinfo.Renewal{{Remedy: "Renew."}} }, "new certificate")
	expect(t, Degraded, func(c cluster) { c.r.Machine.Renewals = []nodeinfo.Renewal{{Remedy: "Renew.", Overdue: true}} })
}

func TestStore(t *testing.T) {
	with := func(change func(*nodeinfo.Store)) func(cluster) {
		return func(c cluster) {
			for _, n := range c.Nodes {
				n.Report.Store = &nodeinfo.Store{URL: "s3://b", LagMax: -1}
			}
			change(c.r.Store)
		}
	}
	fails := with(func(s *nodeinfo.Store) { s.Failure = &nodeinfo.Failure{Error: "denied"} })
	expect(t, Degraded, fails, "node 1 cannot use the object store: denied")
	expect(t, Healthy, with(func(s *nodeinfo.Store) { s.URL = "" }), "has no remote.storage.url")
	expect(t, Degraded, with(func(s *nodeinfo.Store) { s.URL, s.Bytes = "", 1 }), "has no remote.storage.url")
	c := healthy()
	fails(c)
	if v := Examine(c.State, Store); v.Status != Healthy || !slices.Equal(v.Unchecked(), []string{"the store: skipped"}) {
		t.Errorf("with the store skipped: %+v", v)
	}
}

func TestWhatWasNotCheckedIsSaid(t *testing.T) {
	expect(t, Unknown, func(c cluster) { c.Leader, c.QuorumErr = -1, errors.New("denied") }, "quorum could not be checked: denied")
	expect(t, Degraded, func(c cluster) { c.QuorumErr, c.p.ISR = errors.New("denied"), c.p.ISR[:2] })
	expect(t, Unknown, func(c cluster) { c.MirrorsErr = errors.New("late") }, "mirrors could not be checked: late")
	expect(t, Healthy, func(c cluster) { c.MirrorsErr = kerr.ClusterAuthorizationFailed }, "mirrors: CLUSTER_AUTHORIZATION_FAILED")
	expect(t, Healthy, func(c cluster) { c.Hidden = 2 }, "2 of the topics")
	expect(t, Healthy, func(c cluster) { c.r.Limited, c.r.Machine = true, nil }, "lacks DESCRIBE on the cluster")
	expect(t, Healthy, func(c cluster) { c.Nodes[1].Report = nil }, "on node 2: Kafka")
	if v := Unreached(errors.New("refused")); v.Status != Unknown || !strings.Contains(v.Reasons()[0], "refused") {
		t.Errorf("got %+v", v)
	}
}

func TestALackOfRightsIsToldFromAFailure(t *testing.T) {
	quorum := Gap{Area: Quorum, What: "the quorum", Denied: true, Vital: true}
	v := Verdict{Status: Unknown, Gaps: []Gap{quorum, {Area: Replication, What: "other topics", Denied: true}, {What: "old nodes"}}}
	require.Equal(t, v.Withheld(), "the quorum (DESCRIBE on the cluster); other topics (DESCRIBE on those topics)")
	require.Equal(t, v.LacksOnlyRights(), true)
	v.Gaps = append(v.Gaps, Gap{What: "the partitions", Vital: true})
	require.Equal(t, v.LacksOnlyRights(), false)
	require.Equal(t, Verdict{Status: Degraded, Gaps: []Gap{quorum}}.LacksOnlyRights(), false)
}
