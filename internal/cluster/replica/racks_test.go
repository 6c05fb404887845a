package replica

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// rackView returns the view of a partition that node 0 leads. Each word of layout is a replica: its rack, or "_" for none, and
// then "+" if it is being added, "-" if it is being removed, and "?" if it is outside the ISR.
func rackView(t *testing.T, layout string, minInsync int) View {
	t.Helper()
	p := meta.Partition{Leader: self, LeaderEpoch: 1, PartitionEpoch: 1}
	var records []meta.Record
	for i, word := range strings.Fields(layout) {
		node := model.NodeID(i)
		records = append(records, &meta.RegisterBrokerRecord{
			ID: node, Epoch: 100 + model.BrokerEpoch(i), Rack: strings.Trim(word, "_+-?")})
		p.Replicas = append(p.Replicas, node)
		if !strings.Contains(word, "?") {
			p.ISR = append(p.ISR, node)
		}
		if strings.Contains(word, "+") {
			p.Adding = append(p.Adding, node)
		}
		if strings.Contains(word, "-") {
			p.Removing = append(p.Removing, node)
		}
	}
	image, _, err := new(meta.Image).Apply(records, 200)
	if err != nil {
		t.Fatal(err)
	}
	return ViewOf(&p, image.Brokers, minInsync)
}

// leadsRacks returns a leader with one durable record that no follower has yet.
func leadsRacks(t *testing.T, layout string) *scenario {
	t.Helper()
	s, v := newScenario(t, newTestLog(), model.NoLeaderEpoch), rackView(t, layout, 2)
	s.apply(v)
	s.wantEffects("start epoch 1 · save normal 1")
	s.log.starts[1] = 0
	s.saved(1)
	for _, node := range v.ISR()[1:] {
		s.followsEmpty(node)
	}
	s.appends(1, 1)
	s.syncs()
	return s
}

func TestWhichPartitionsLackASecondRack(t *testing.T) {
	for layout, want := range map[string]bool{
		"a a b? c?": true, "a a b c?": false, "a a b? b?": false, "_ _ _? _?": false, "_ _ b? c?": true,
		"a a b+? c+?": false, "a a b? c-?": false, "a a b? c+? c-?": true,
	} {
		if v := rackView(t, layout, 2); v.LacksSecondRack() != want {
			t.Errorf("%s: want %t", layout, want)
		}
		if v := rackView(t, layout, 1); v.LacksSecondRack() {
			t.Errorf("%s: refuses records although min.insync.replicas is 1", layout)
		}
	}
}

func TestAMajorityInOneRackCommitsNothing(t *testing.T) {
	s := leadsRacks(t, "a a a b c")
	s.replicates(1, 1)
	s.replicates(2, 1)
	s.wantEffects("")
	s.replicates(4, 1)
	s.wantEffects("committed 1")
}

func TestTheOnlyCopyInASecondRackStaysInTheISR(t *testing.T) {
	s := leadsRacks(t, "a a b c")
	s.replicates(1, 1)
	s.replicates(2, 1)
	s.wantEffects("committed 1")
	v := rackView(t, "a a b c", 2)
	v.Members[2].Down = true
	s.apply(v)
	s.wantEffects("")
	s.replicates(3, 1)
	s.wantEffects("propose 0+1+3")
}

func TestAReassignmentKeepsTheSecondRack(t *testing.T) {
	for layout, want := range map[string]bool{"a a+ b? c? d-": false, "a a+ b c? d-": true} {
		if rackView(t, layout, 2).Replaced != want {
			t.Errorf("%s: the outgoing replica may leave: %t", layout, !want)
		}
	}
}

func TestAChangeIsUrgentIfCommitsWaitForIt(t *testing.T) {
	f := func(layout string, want bool, down ...int) {
		t.Helper()
		s, v := leadsRacks(t, layout), rackView(t, layout, 2)
		for _, i := range down {
			v.Members[i].Down = true
		}
		s.apply(v)
		if p := s.r.lead.pending; !p.open || p.change.Urgent != want {
			t.Errorf("%s without %v: %+v", layout, down, p)
		}
	}
	f("a b c", false, 2)
	f("a a b b c", false, 2, 3)
	f("a b c c", true, 2, 3)
	f("a a a b c", true, 3, 4)
}
