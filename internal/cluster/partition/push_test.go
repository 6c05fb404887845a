package partition

import (
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// pushedPeers notes which followers are pushed to.
type pushedPeers struct {
	*fakePeers
	pushed []model.NodeID
}

func (p *pushedPeers) PushToFollower(node model.NodeID) { p.pushed = append(p.pushed, node) }

// Appends that share a Push reach each follower in one push, unless they are large.
func TestAppendsShareAPush(t *testing.T) {
	n, fake := withFakePeers(t)
	peers := &pushedPeers{fakePeers: fake}
	n.set.options.Peers = peers
	p := n.create(self, 2, 3)
	f := func(push *Push, value string, want ...model.NodeID) {
		t.Helper()
		peers.pushed = nil
		_, err := p.Append(batch(value), Append{Acks: AcksNone, Epoch: model.NoLeaderEpoch, Push: push})
		require.NoError(t, err)
		if !slices.Equal(peers.pushed, want) {
			t.Errorf("an append of %d bytes pushes to %v, not %v", len(value), peers.pushed, want)
		}
	}
	var push Push
	f(nil, "a", 2, 3)
	f(&push, strings.Repeat("b", pushHeldBytesMax), 2, 3)
	f(&push, "c")
	f(&push, "d")
	push.Send()
	push.Send()
	if !slices.Equal(peers.pushed, []model.NodeID{2, 3}) {
		t.Errorf("two appends are pushed to %v", peers.pushed)
	}
}

// ackPeers notes, in order, the acknowledgements that their sender has to push, and the pushes.
type ackPeers struct {
	*fakePeers
	events chan string
}

func (p ackPeers) Send(to model.NodeID, from *Partition, m replica.Message, by Sender) {
	if by == CallerSends {
		p.events <- "ack"
	}
	p.fakePeers.Send(to, from, m, by)
}

func (p ackPeers) PushToLeader(model.NodeID) { p.events <- "push" }

// Partitions that become durable together queue all their acknowledgements before the first is pushed.
func TestAcknowledgementsShareAPush(t *testing.T) {
	n, peers := newNode(t, vfs.NewMem()), ackPeers{newFakePeers(), make(chan string, 100)}
	n.set.options.Peers = peers
	n.apply(&meta.RegisterBrokerRecord{ID: self, Epoch: 1}, &meta.TopicRecord{ID: topicID, Name: "t"},
		topicSetting("flush.ms", "100000"))
	for i := range model.Partition(3) {
		replicas := []model.NodeID{2, self}
		n.apply(&meta.PartitionRecord{Topic: topicID, Index: i, Replicas: replicas, ISR: replicas, Leader: 2})
		p, m := n.set.Find(topicID, i), replica.Message{Kind: replica.Agreed, Stream: peers.await(t, replica.Position).Stream}
		p.Streams.Receive(2, m, nil)
		m.Kind = replica.Data
		p.Streams.Receive(2, m, stamped(0, 0, "a"))
	}
	n.startDisk()
	got := []string{<-peers.events, <-peers.events, <-peers.events, <-peers.events}
	if !slices.Equal(got, []string{"ack", "ack", "ack", "push"}) {
		t.Errorf("the follower does %v", got)
	}
}
