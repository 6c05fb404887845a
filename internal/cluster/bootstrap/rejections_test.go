package bootstrap

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
)

// A node of another cluster may have got the address that a member had registered: its
// rejection must not end the start of a node that looks for the member there.
func TestWhichRejectionsEndAStart(t *testing.T) {
	type rejection struct {
		node    model.NodeID
		address string
		known   []string
		ends    bool
	}
	type peers = map[model.NodeID]string
	for name, c := range map[string]struct {
		peers     peers
		rejection []rejection
	}{
		"at the only address, which --peers give": {peers{1: "a:1", 2: "b:1"}, []rejection{{1, "a:1", []string{"a:1"}, true}}},
		"at the only address, which is registered": {peers{2: "b:1"}, []rejection{
			{1, "a:1", []string{"a:1"}, false}, {1, "a:1", []string{"a:1"}, false},
		}},
		"at the only address, which --peers give to another node": {peers{2: "b:1"}, []rejection{{1, "b:1", []string{"b:1"}, false}}},
		"at a registered one of several": {peers{1: "a:1"},
			[]rejection{{1, "old:1", []string{"old:1", "a:1"}, false}}},
		"at that of --peers, of several, by the only node that they name": {peers{1: "a:1"}, []rejection{
			{1, "a:1", []string{"new:1", "a:1"}, false}, {1, "a:1", []string{"new:1", "a:1"}, false},
		}},
		"at that of --peers, of several, by one node": {peers{1: "a:1", 2: "b:1"}, []rejection{
			{1, "a:1", []string{"new:1", "a:1"}, false}, {1, "a:1", []string{"new:1", "a:1"}, false},
			{2, "old:1", []string{"old:1", "b:1"}, false},
		}},
		"at those of --peers, of several, by all": {peers{1: "a:1", 2: "b:1"}, []rejection{
			{1, "a:1", []string{"new:1", "a:1"}, false}, {2, "b:1", []string{"old:1", "b:1"}, true},
		}},
	} {
		var r rejections
		for i, s := range c.rejection {
			if got := r.isFatal(s.node, &peer.Rejection{Final: true, Address: s.address}, s.known, c.peers); got != s.ends {
				t.Errorf("%s: number %d ends the start: %t", name, i, got)
			}
		}
	}
}

// One node without the secret must not stop the others.
func TestAStartEndsOnlyIfNoPeerProvesItself(t *testing.T) {
	peers := map[model.NodeID]string{1: "a:1", 2: "b:1"}
	var r rejections
	f := func(node model.NodeID, unproved, want bool) {
		t.Helper()
		if got := r.isFatal(node, &peer.Rejection{Unproved: unproved, Address: peers[node]}, []string{peers[node]}, peers); got != want {
			t.Errorf("node %d, unproved: %t: the start ends: %t", node, unproved, got)
		}
	}
	f(2, false, false)
	f(1, true, false)
	f(1, true, false)
	f(2, true, true)
}

func TestAnEmptyDirectoryIsNamedByItsAbsolutePath(t *testing.T) {
	here := t.TempDir()
	t.Chdir(here)
	o := Options{Dir: &datadir.Directory{Path: "data"}}
	want := "an empty data directory (" + filepath.Join(here, "data") + "). If that is the wrong directory"
	if got := o.explain(membership.EmptyVoterReason(1)); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
