package partition

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// fakeController decides commands on a node's own image. missed has the records that the node gets only
// when it asks for the newest metadata, and down is the error of every call.
type fakeController struct {
	n      *node
	missed []meta.Record
	down   error
}

func (c *fakeController) Submit(_ context.Context, command controller.Command) (any, error) {
	if c.down != nil {
		return nil, c.down
	}
	records, result, err := command.Decide(c.n.image, controller.Env{})
	c.n.apply(records...)
	return result, err
}

func (c *fakeController) Newest(context.Context) (*meta.Image, error) {
	if c.down == nil {
		c.n.apply(c.missed...)
		c.missed = nil
	}
	return c.n.image, c.down
}

func withController(t *testing.T) (*node, *fakePeers, *fakeController) {
	n, peers := withFakePeers(t)
	c := &fakeController{n: n}
	n.set.options.Metadata = c
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	return n, peers, c
}

func topicSetting(name, value string) *meta.ConfigRecord {
	return &meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Name: name, Value: value}
}

func (n *node) deleteRecords(p *Partition, before model.Offset) error {
	all := []Deletion{{Partition: p, Before: before}}
	n.set.Retention.DeleteRecords(n.t.Context(), all)
	return all[0].Err
}

func TestRecordsAreDeletedOnlyOnceTheMetadataHasTheStart(t *testing.T) {
	n, _, c := withController(t)
	p := n.create(self)
	n.commit("a", "b", "c")
	c.down = errors.New("no quorum")
	if err := n.deleteRecords(p, 2); err == nil || p.Offsets().Start != 0 {
		t.Fatalf("without the controller: start %d, %v", p.Offsets().Start, err)
	}
	c.down = nil
	if err := n.deleteRecords(p, 2); err != nil || p.log().StartOffset() != 2 || n.image.Topics.ByID(topicID).StartOf(0) != 2 {
		t.Fatalf("start %d, %v", p.log().StartOffset(), err)
	}
}

// A new leader's high watermark may be below what was acknowledged.
func TestANewLeaderDeletesNothingByAStaleHighWatermark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, _ := withController(t)
		p := n.create(self, 2, 3)
		n.append(p, AcksNone, "a")
		n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self})
		for _, before := range []model.Offset{model.NoOffset, 1} {
			if err := n.deleteRecords(p, before); !errors.Is(err, ErrOffsetNotAvailable) {
				t.Errorf("before %d: %v", before, err)
			}
		}
	})
}

func TestALeaderThatHasLostDeletedRecordsGoesOnAtTheStart(t *testing.T) {
	n, _, _ := withController(t)
	p := n.create(2, self)
	n.apply(topicSetting("min.insync.replicas", "1"), &meta.LogStartRecord{Topic: topicID, Start: 9})
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self, ISR: []model.NodeID{self}})
	n.commit("a")
	if o := p.Offsets(); o.Start != 9 || o.HighWatermark != 10 {
		t.Errorf("offsets %+v", o)
	}
}

// The position arrives when the log has its new start, and the rest of the metadata is not applied yet.
func TestAFollowersPositionDuringADeletionShowsNoLoss(t *testing.T) {
	for _, decided := range []bool{true, false} {
		n, _, _ := withController(t)
		p := n.create(self, 2)
		n.append(p, AcksNone, "a", "b", "c")
		to := placementOf(n.image, n.image.Topics.ByID(topicID), 0, p.values.Load())
		to.start = 2
		if decided {
			to.view.Decisions.Start = 2
		}
		if err := followStart(p, &transition{placement: to}); err != nil {
			t.Fatal(err)
		}
		p.Streams.Receive(2, replica.Message{Kind: replica.Position, Stream: replica.Stream{BrokerEpoch: 1, Number: 1}, End: 3}, nil)
		if lost := n.set.table.entry(p.name).loss.kind != lifecycle.NoLoss; lost == decided {
			t.Errorf("the deletion is decided: %t; the leader reports a loss: %t", decided, lost)
		}
	}
}

func TestOnlyALeaderWithCurrentSettingsAppliesRetention(t *testing.T) {
	n, _, c := withController(t)
	p := n.create(self)
	n.commit("a", "b")
	retains := func(when string, want model.Offset) {
		t.Helper()
		n.set.Retention.apply(t.Context(), model.TimestampOf(time.Now().Add(time.Hour)))
		if start := p.Offsets().Start; start != want {
			t.Fatalf("%s the log starts at %d, want %d", when, start, want)
		}
	}
	n.apply(topicSetting("retention.ms", "1000"))
	c.down = errors.New("cut off")
	retains("while the node is cut off", 0)
	c.down, c.missed = nil, []meta.Record{topicSetting("retention.ms", "-1")}
	retains("by an outdated setting", 0)
	n.apply(topicSetting("retention.ms", "1000"), &meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: model.NoNode})
	retains("on a replica that does not lead", 0)
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self})
	retains("on the leader", 2)
}

func TestCompactionNeedsCurrentSettings(t *testing.T) {
	n, _, c := withController(t)
	n.create(self)
	for i := range 3 {
		n.commit(strconv.Itoa(i))
	}
	n.apply(topicSetting("cleanup.policy", "compact"), topicSetting("max.compaction.lag.ms", "1"))
	compacts := func(when string, want bool) {
		t.Helper()
		if changed, _ := n.set.Cleaner.compactRound(t.Context(), time.Now().Add(time.Hour)); changed != want {
			t.Fatalf("%s the log was compacted: %t", when, changed)
		}
	}
	c.down = errors.New("cut off")
	compacts("while the node is cut off", false)
	c.down, c.missed = nil, []meta.Record{topicSetting("cleanup.policy", "delete")}
	compacts("by an outdated policy", false)
	n.apply(topicSetting("cleanup.policy", "compact"))
	compacts("by the policy in force", true)
}

// A reassignment is cancelled while the new replica starts over, and the partition comes to the node again.
// The closed log is no damage, and the new one must stay online.
func TestAClosedLogTakesNoPartitionOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := withFakePeers(t)
		old := n.create(2, self)
		n.apply(&meta.ReplicasChangeRecord{Topic: topicID, Replicas: []model.NodeID{2}})
		n.apply(&meta.ReplicasChangeRecord{Topic: topicID, Replicas: []model.NodeID{2, self}})
		old.mu.Lock()
		err := old.applyOneToDiskLocked(replica.Effect{Kind: replica.StartOver, Offset: 5}, nil)
		old.mu.Unlock()
		if !errors.Is(err, storage.ErrClosed) {
			t.Fatalf("starting over: %v", err)
		}
		n.set.table.takeOffline(old, errors.New("found before it was closed"))
		synctest.Wait()
		if err := n.set.Offline(old.name); err != nil || n.partition() == old {
			t.Errorf("the new replica: %v", err)
		}
	})
}
