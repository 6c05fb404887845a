package bootstrap

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// disks has the first byte of the directory id with which each node is registered.
type disks map[model.NodeID]byte

// nodeOn returns a node of a cluster whose only voter is node 1. Node 1 is registered at "host:1", node 2 at "host:2", and so on.
func nodeOn(t *testing.T, node model.NodeID, cluster string, directory byte, registered disks) Identity {
	t.Helper()
	records := []meta.Record{&meta.VersionRecord{Version: meta.Required}}
	for id, d := range registered {
		records = append(records, &meta.RegisterBrokerRecord{ID: id, Epoch: 1, Directory: model.UUID{d}, ClusterAddress: fmt.Sprint("host:", id)})
	}
	image, err := new(meta.Image).After(records, 1)
	require.NoError(t, err)
	return Identity{
		Node: node, Address: fmt.Sprint("host:", node), Directory: model.UUID{directory}, ClusterID: cluster, Image: image, Voters: []model.NodeID{1},
	}
}

func (i Identity) helloTo(to model.NodeID) peer.Hello {
	h := peer.Hello{Node: i.Node, To: to, ClusterID: i.ClusterID, Directory: i.Directory, Registered: registeredIn(i.Image, i.Node, to)}
	if i.ClusterID == "" {
		h.ConfiguredID = i.ConfiguredID
	}
	return h
}

func (i Identity) given(id string) Identity   { i.ConfiguredID = id; return i }
func (i Identity) at(address string) Identity { i.Address = address; return i }

func TestWhichNodesAreOfOneCluster(t *testing.T) {
	broker, empty := nodeOn(t, 2, "a", 2, disks{1: 1, 2: 2}), nodeOn(t, 2, "", 2, nil)
	for name, test := range map[string]struct {
		first, second Identity
		want          string // what the first answers to the second
	}{
		"both are up to date":             {nodeOn(t, 1, "a", 1, disks{1: 1, 2: 2}), broker, "accepts"},
		"the first was replaced":          {nodeOn(t, 1, "a", 9, disks{1: 9, 2: 2}), broker, "accepts"},
		"the second was removed":          {nodeOn(t, 1, "a", 1, disks{1: 1}), broker, "accepts"},
		"neither has registered":          {nodeOn(t, 1, "a", 1, nil), nodeOn(t, 2, "a", 2, nil), "accepts"},
		"each has only registered itself": {nodeOn(t, 1, "a", 1, disks{1: 1}), nodeOn(t, 2, "a", 2, disks{2: 2}), "accepts"},
		"both have renewed their ids":     {nodeOn(t, 1, "a", 9, disks{1: 9, 2: 2}), nodeOn(t, 2, "a", 8, disks{1: 1, 2: 2}), "accepts"},

		"the first has founded anew":       {nodeOn(t, 1, "b", 9, disks{1: 9}), broker, "gives way"},
		"under the same id":                {nodeOn(t, 1, "a", 9, disks{1: 9}).given("a"), broker, "gives way"},
		"under an id of its own":           {nodeOn(t, 1, "b", 9, disks{1: 9}).given("b"), broker, "refuses"},
		"and has members":                  {nodeOn(t, 1, "a", 9, disks{1: 9, 2: 8}), broker, "refuses"},
		"the second has a wrong address":   {nodeOn(t, 1, "b", 9, disks{1: 9}).at("other:1"), broker, "stops it"},
		"a wrong address, and the same id": {nodeOn(t, 1, "a", 9, disks{1: 9}).given("a").at("other:1"), broker, "stops it"},

		"a new node without an id":   {nodeOn(t, 1, "a", 1, disks{1: 1}), empty, "accepts"},
		"a new node with the id":     {nodeOn(t, 1, "MkU3OEVBNTcwNTJENDM2Qk", 1, nil), empty.given("MkU3OEVBNTcwNTJENDM2Qg"), "accepts"},
		"a new node with another id": {nodeOn(t, 1, "a", 1, disks{1: 1}), empty.given("b"), "stops it"},
		"two new nodes that differ":  {nodeOn(t, 1, "", 1, nil).given("a"), empty.given("b"), "refuses"},
	} {
		h, got := test.second.helloTo(1), "accepts"
		r := test.first.Check(h, true)
		switch {
		case test.first.IsSecondCluster(h):
			got = "gives way"
		case r != nil && r.Final:
			got = "stops it"
		case r != nil:
			got = "refuses"
		}
		if got != test.want {
			t.Errorf("%s: it %s, want: it %s", name, got, test.want)
		}
		if back := test.second.Check(test.first.helloTo(2), true); (back == nil) != (r == nil) {
			t.Errorf("%s: the first says %v, and the second %v", name, r, back)
		}
		if r := test.first.Check(h, false); r != nil && (r.Final || strings.Contains(r.Reason, "%!")) {
			t.Errorf("%s: before it has heard a majority: %+v", name, r)
		}
	}
}

func TestAnOnlyVoterKnowsAnOldCopy(t *testing.T) {
	voter := nodeOn(t, 1, "a", 1, disks{1: 1, 2: 2})
	voter.Opened, voter.OpenedTerm = 10, 5
	f := func(applied, term uint64, era uint32, want bool) {
		t.Helper()
		h := nodeOn(t, 2, "a", 2, disks{1: 1, 2: 2}).helloTo(1)
		h.Applied, h.AppliedTerm, h.Era = applied, term, era
		if got := voter.IsOldCopy(h); got != want {
			t.Errorf("entry %d of term %d in era %d: %t", applied, term, era, got)
		}
	}
	f(10, 5, 0, false)
	f(11, 5, 0, true)
	f(11, 4, 0, false)
	f(11, 6, 1, false)
	voter.Voters = []model.NodeID{1, 2, 3}
	f(11, 5, 0, false)
}
