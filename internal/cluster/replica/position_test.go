package replica

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// compactedScenario leads ten records of epoch 0, and has removed a tombstone at offset 5.
func compactedScenario(t *testing.T) *scenario {
	s := newScenario(t, newTestLog(0, 0, 0, 0, 0, 0, 0, 0, 0, 0), 0)
	s.log.removedTo = 6
	s.leads("i", "-", "i")
	s.r.Take()
	return s
}

func (s *scenario) position(node model.NodeID, number uint32, start, end model.Offset, last model.LeaderEpoch) {
	s.r.Receive(node, Message{
		Kind: Position, Stream: stream(node, number), Epoch: 1, Start: start, End: end, LastEpoch: last,
	}, s.now)
}

func (s *scenario) acksIn(node model.NodeID, number uint32, end model.Offset) {
	s.r.Receive(node, Message{Kind: Ack, Stream: stream(node, number), Epoch: 1, End: end}, s.now)
}

func TestAFollowerBehindARemovedTombstoneStartsOver(t *testing.T) {
	s := compactedScenario(t)
	s.position(third, 1, 0, 6, 0)
	s.wantEffects("2 agreed at 6")
	s.position(other, 1, 0, 5, 0)
	s.wantEffects("1 starts over at 0")
	s.position(other, 2, 0, 5, 0) // it has not done it
	s.wantEffects("1 starts over at 0")
	s.acksIn(other, 2, 0)
	for number := uint32(3); number < 5; number++ { // its copy goes on after broken connections
		s.position(other, number, 0, 3, 0)
		s.wantEffects("1 agreed at 3")
	}
	s.log.removals++
	s.position(other, 5, 0, 3, 0)
	s.wantEffects("1 starts over at 0")
}

// The follower was in sync, and returns with an old copy of its disk, which has a key whose tombstone is gone.
func TestARestartedFollowerBehindARemovedTombstoneStartsOver(t *testing.T) {
	s := compactedScenario(t)
	s.position(other, 1, 0, 10, 0)
	s.wantEffects("1 agreed at 10")
	s.acksIn(other, 1, 10)
	s.r.Take()
	restarted := stream(other, 1)
	restarted.BrokerEpoch++
	s.r.Receive(other, Message{Kind: Position, Stream: restarted, Epoch: 1, End: 5}, s.now)
	s.wantEffects("1 starts over at 0")
}

func TestATombstoneRemovedDuringACopyEndsTheStream(t *testing.T) {
	s := compactedScenario(t)
	s.position(other, 1, 0, 0, model.NoLeaderEpoch)
	s.acksIn(other, 1, 0)
	m, _ := s.r.Next(other)
	if !s.r.Sent(other, m, 2) {
		t.Fatal("the first batches are not sent")
	}
	m, _ = s.r.Next(other)
	s.log.removals++
	if s.r.Sent(other, m, 8) {
		t.Error("batches are sent that were read while a tombstone was removed")
	}
	if m, ok := s.sends(other); !ok || m.End != 10 {
		t.Errorf("the follower at 2 is shown no gap: %+v", m)
	}
	if m, ok := s.r.Next(other); ok {
		t.Errorf("the stream goes on with %+v", m)
	}
}

func TestOnlyFollowersThatAdvanceHoldTombstones(t *testing.T) {
	s := compactedScenario(t)
	s.position(other, 1, 0, 5, 0)
	s.acksIn(other, 1, 0)
	s.sends(other)
	s.now = s.now.Add(lag - time.Second)
	s.acksIn(other, 1, 2)
	if end, ok := s.r.Copied(s.now.Add(lag - time.Second)); !ok || end != 2 {
		t.Errorf("a follower that copies is at %d, %t", end, ok)
	}
	if _, ok := s.r.Copied(s.now.Add(lag)); ok {
		t.Error("a follower that stands still holds tombstones")
	}
	s.apply(view(self, 1, 1, "i", "d", "i"))
	if _, ok := s.r.Copied(s.now); ok {
		t.Error("a follower that is down holds tombstones")
	}
}

func TestAnEmptyFollowerOfATrimmedLogGetsTheProducers(t *testing.T) {
	log := newTestLog()
	log.start = 7
	log.append(0)
	s := newScenario(t, log, 0)
	s.leads("i", "-", "i")
	s.r.Take()
	s.position(other, 1, 7, 7, model.NoLeaderEpoch)
	s.wantEffects("1 starts over at 7")
	s.position(other, 2, 7, 7, 0) // it has had the deleted records
	s.wantEffects("1 agreed at 7")
}
