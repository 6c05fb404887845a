package broker

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/vfs"
)

// A node that has waited to be let in, and is told then to begin a cluster, begins one.
func TestNodeThatHasWaitedCanBegin(t *testing.T) {
	fs := vfs.NewMem()
	joins := append(slices.Clone(waiting), "--override", "bootstrap=false")
	if err := start(t, fs, "Raft cluster initialized", joins...).stop(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		b := start(t, fs, "Raft cluster initialized", waiting...)
		if voters := b.quorum.Members().Voters; len(voters) != 3 {
			t.Errorf("it has begun a cluster of %v", voters)
		}
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAMemberIsAskedWhetherItIsThere(t *testing.T) {
	var n namesakes
	answer, answered := make(chan presence), make(chan struct{})
	ask := func(node model.NodeID) presence {
		defer close(answered)
		return <-answer
	}
	for range 3 { // one question, however many wait
		if p := n.of(1, ask); p != asked {
			t.Errorf("before it has answered it is %v", p)
		}
	}
	answer <- present
	<-answered
	for n.of(1, func(model.NodeID) presence { return present }) != present {
		if t.Context().Err() != nil {
			t.Fatal("the answer does not count")
		}
	}
	n.lost(1)
	if p := n.of(1, func(model.NodeID) presence { return absent }); p != asked {
		t.Errorf("once its connection has ended it is %v", p)
	}
}
