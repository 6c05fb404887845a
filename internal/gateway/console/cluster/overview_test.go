package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// healthy is node 1's report of three nodes and one partition, which node 2 leads.
func healthy() (*responses, *nodeinfo.Layout, *nodeinfo.Partition) {
	l := &nodeinfo.Layout{
		Nodes: []nodeinfo.Node{{ID: 1}, {ID: 2}, {ID: 3}}, Quorum: &nodeinfo.Quorum{Leader: 1, Voters: []int32{1, 2, 3}, Heard: 9},
		Topics: []nodeinfo.Topic{
			{Name: "a", MinISR: 2, Partitions: []nodeinfo.Partition{{Leader: 2, Replicas: []int32{2, 1, 3}, ISR: []int32{2, 1, 3}}}},
		},
	}
	return &responses{reports: []*nodeinfo.Report{{Node: 1, Led: true, Layout: l}}}, l, &l.Topics[0].Partitions[0]
}

func overviewOf(r *responses) *overview {
	v := newView(r, r.own())
	o := v.overview()
	v.judge(o)
	return o
}

func TestHealthStatus(t *testing.T) {
	r, l, p := healthy()
	f := func(want string) {
		t.Helper()
		o := overviewOf(r)
		got := []string{string(o.Status)}
		for _, f := range o.Findings {
			got = append(got, f.What+string(f.State))
			if f.Since != nil {
				got[len(got)-1] += fmt.Sprint(" since ", f.Since.Time)
			}
		}
		if text := strings.Join(got, "; "); text != want {
			t.Errorf("%s\nwant %s", text, want)
		}
		r, l, p = healthy()
	}
	f("healthy")
	p.ISR, p.Adding = []int32{2}, []int32{1, 3}
	f("healthy")
	stalls := []nodeinfo.Stall{{Topic: "a", Node: 3, Since: 6}}
	p.ISR, p.Adding, r.own().Stalls = []int32{2, 1}, []int32{3}, stalls
	f("degraded; Node 3 is stalled in partition a-0 since 6")
	r.own().Stalls = stalls // it has joined since
	f("healthy")
	l.Nodes[2].Fenced, l.Nodes[2].Since.Time = true, 5
	f("degraded; Node 3 is down since 5; out-of-sync since 5")
	p.ISR, p.OutOfSync.Time, p.Shrunk = []int32{2}, 3, 4
	f("unavailable; under-min-isr since 4")
	p.ISR, p.UnderMinISR, l.Topics[0].MinISR = []int32{2}, true, 0
	f("unavailable; under-min-isr")
	p.Leader, p.Offline.Time = -1, 7
	f("unavailable; offline since 7")
	r.Silent = []int32{2, 3} // but the controller hears them
	f("degraded; Nodes 2, 3 do not answer; Nodes 2, 3 do not answer")
	r.Silent, r.own().Led = []int32{2, 3}, false
	f("unavailable; The metadata quorum has no leader; no answer from nodes 2, 3 since 9; " +
		"Nodes 2, 3 do not answer; Nodes 2, 3 do not answer; offline")
	l.Quorum.Voters = append(l.Quorum.Voters, 4)
	f("degraded; Node 4 is down")
	p.ISR, p.Lost = []int32{2, 1}, []int32{3}
	f("degraded; Node 3 may have lost records of partition a-0; out-of-sync")
	l.Quorum = nil // for a user without DESCRIBE on the cluster
	f("unknown")
	r.own().Machine = &nodeinfo.Machine{Disks: []nodeinfo.Disk{{TotalBytes: 1000, FreeBytes: 40}}}
	f("healthy; Node 1 has a disk that is nearly full")
	r.own().Machine = &nodeinfo.Machine{Disks: []nodeinfo.Disk{{}, {Full: true}}, Unopened: 2}
	f("degraded; Node 1 has a full disk; Node 1 cannot open 2 of its replicas")
}

func TestOverviewStaysSmall(t *testing.T) {
	const partitions = 10_000
	r, l, p := healthy()
	p.ISR, p.Adding, p.OutOfSync.Time = []int32{2}, []int32{3}, 1
	for len(l.Topics) < partitions {
		l.Topics = append(l.Topics, nodeinfo.Topic{
			Name: fmt.Sprint("topic-", len(l.Topics)), MinISR: 2, Partitions: l.Topics[0].Partitions,
		})
	}
	o := overviewOf(r)
	text, err := json.Marshal(o)
	if err != nil || len(text) > 8<<10 || o.States[outOfSync].Count != partitions || o.States[moving].Count != partitions {
		t.Errorf("%d bytes, out of sync: %+v; %v", len(text), o.States[outOfSync], err)
	}
}

func TestLayoutSourceIsUpToDateAndHasWatchedLongest(t *testing.T) {
	f := func(other nodeinfo.Report, chosen bool) {
		t.Helper()
		r := responses{reports: []*nodeinfo.Report{{Led: true, Index: 10, Watching: 5}, &other}}
		if (r.layoutSource() == &other) != chosen {
			t.Errorf("the layout source is %+v", r.layoutSource())
		}
	}
	f(nodeinfo.Report{Led: true, Index: 10, Watching: 4}, true)
	f(nodeinfo.Report{Led: true, Index: 11, Watching: 6}, false)
	f(nodeinfo.Report{Led: true, Index: 9, Watching: 4}, false)
	f(nodeinfo.Report{Led: true, Index: 10}, false)
	f(nodeinfo.Report{Index: 10, Watching: 4}, false)
}

func TestProgressIsThatOfTheSlowestNewReplica(t *testing.T) {
	p, log := &partition{Adding: []int32{2, 3}}, &nodeinfo.Log{Start: 100, End: 200, Lag: map[int32]int64{2: 75}}
	if share := copied(p, log); share != nil {
		t.Errorf("%v, although node 3's lag is unknown", *share)
	}
	log.Lag[3] = 10
	if share := *copied(p, log); share != 0.25 {
		t.Errorf("%v is copied", share)
	}
	log.Start, log.Remote = 0, &nodeinfo.Remote{LocalStart: 100}
	if share := *copied(p, log); share != 0.25 {
		t.Errorf("%v of the local part is copied", share)
	}
}
