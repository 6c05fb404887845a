package api

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/timeline"
	"github.com/chronik/chronik/internal/testkit/require"
)

// deadNodes is a fake of Others that suspects some nodes.
type deadNodes struct {
	others
	dead []model.NodeID
}

func (d deadNodes) Suspected(node model.NodeID) bool { return slices.Contains(d.dead, node) }

// ledBy returns an image in which partition 3 of topic t has three replicas in sync, and a leader in an epoch.
func ledBy(t *testing.T, leader model.NodeID, epoch model.LeaderEpoch) *meta.Image {
	all := []model.NodeID{1, 2, 3}
	image, err := threeBrokers(t).After([]meta.Record{
		&meta.PartitionRecord{Topic: model.TopicID{1}, Index: 3, Replicas: all, ISR: all, Leader: leader, LeaderEpoch: epoch},
	}, 2)
	require.NoError(t, err)
	return image
}

var replicated = partitionID{model.TopicID{1}, 3}

func TestResponsesWaitOnlyForAnElectionThatCanSucceed(t *testing.T) {
	for name, c := range map[string]struct {
		leader         model.NodeID
		others         deadNodes
		election, wait time.Duration
	}{
		"the leader lives":        {2, deadNodes{dead: []model.NodeID{3}}, time.Hour, 0},
		"the leader is dead":      {3, deadNodes{dead: []model.NodeID{3}}, time.Second, time.Second},
		"the election has begun":  {model.NoNode, deadNodes{dead: []model.NodeID{3}}, time.Second, time.Second},
		"too few replicas live":   {3, deadNodes{dead: []model.NodeID{2, 3}}, time.Hour, 0},
		"there is no controller":  {model.NoNode, deadNodes{outOfTouch: true}, time.Hour, 0},
		"the election never ends": {model.NoNode, deadNodes{}, time.Hour, electionWaitMax},
	} {
		before, later, after := ledBy(t, c.leader, 1), ledBy(t, c.leader, 2), ledBy(t, 1, 3)
		synctest.Test(t, func(t *testing.T) {
			elected, current := time.After(c.election), before
			h := &Handler{Node: 1, Others: c.others, Stopping: t.Context()}
			h.AwaitImage = func(ctx context.Context, _ func(*meta.Image) bool) (*meta.Image, error) {
				select {
				case <-elected:
					return after, nil
				case <-ctx.Done():
					return current, ctx.Err()
				}
			}
			expect := func(want time.Duration) {
				began := time.Now()
				got := h.awaitElections(t.Context(), began, current, maps.All(map[partitionID]*meta.Partition{replicated: replicated.in(current)}))
				if waited := time.Since(began); waited != want || (got == after) != (want == c.election) {
					t.Errorf("%s: waited %s, want %s; names the new leader: %v", name, waited, want, got == after)
				}
			}
			expect(c.wait)
			if c.wait == electionWaitMax {
				expect(0) // nobody waits in vain twice
				current = later
				expect(c.wait) // but for the next election
			}
		})
	}
}

func TestPreviousLeaderIsShownWhileAnElectionCanSucceed(t *testing.T) {
	led, electing, elected := ledBy(t, 2, 4), ledBy(t, model.NoNode, 5), ledBy(t, 3, 6)
	synctest.Test(t, func(t *testing.T) {
		line := timeline.New(1)
		h := &Handler{Node: 1, Others: deadNodes{}, LastLeader: line.LastLeader}
		expect := func(when string, leader model.NodeID, epoch model.LeaderEpoch) {
			t.Helper()
			if gotLeader, gotEpoch := h.shownLeader(electing, replicated, replicated.in(electing)); gotLeader != leader || gotEpoch != epoch {
				t.Errorf("%s: leader %d in epoch %d, want %d in %d", when, gotLeader, gotEpoch, leader, epoch)
			}
		}
		expect("no leader was seen", 1, 5)
		line.Apply(time.Now(), meta.Diff(nil, led), led)
		expect("the timeline is behind", 2, 4)
		line.Apply(time.Now(), meta.Diff(led, electing), electing)
		expect("during the election", 2, 4)
		h.Others = deadNodes{dead: []model.NodeID{2, 3}}
		expect("too few replicas live", model.NoNode, 5)
		h.Others = deadNodes{}
		<-time.After(silentBrokerShown + time.Millisecond)
		expect("the election is stuck", model.NoNode, 5)
		line.Apply(time.Now(), meta.Diff(electing, elected), elected)
		expect("the timeline is ahead", 3, 6)
	})
}

// Node 2 coordinates, and is fenced together with node 3, so that nobody can be elected.
func TestAFencedCoordinatorIsShownOnlyWhileKafkaWouldShowIt(t *testing.T) {
	fenced := func(image *meta.Image, leaving bool) *meta.Image {
		var records []meta.Record
		for _, id := range []model.NodeID{2, 3} {
			records = append(records, &meta.BrokerChangeRecord{ID: id, Epoch: image.Brokers.ByID(id).Epoch, Fenced: true, Leaving: leaving})
		}
		image, err := image.After(records, image.Index+1)
		require.NoError(t, err)
		return image
	}
	led, offline := ledBy(t, 2, 4), ledBy(t, model.NoNode, 5)
	for name, c := range map[string]struct {
		images []*meta.Image
		shown  bool
	}{
		"it has fallen silent":  {[]*meta.Image{led, fenced(offline, false)}, true},
		"it has shut down":      {[]*meta.Image{led, fenced(offline, true)}, false},
		"it has not served yet": {[]*meta.Image{fenced(led, false), fenced(offline, false)}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			line := timeline.New(1)
			h := &Handler{Node: 1, Others: deadNodes{}, LastLeader: line.LastLeader, FellSilent: line.FellSilent}
			var image *meta.Image
			for _, next := range c.images {
				line.Apply(time.Now(), meta.Diff(image, next), next)
				image = next
			}
			for _, shown := range []bool{c.shown, false} {
				want := map[bool]model.NodeID{true: 2, false: model.NoNode}[shown]
				got, listed := h.shownCoordinator(image, replicated, replicated.in(image)), h.stillShown(image.Brokers.ByID(2))
				if got != want || listed != shown {
					t.Errorf("%s: the coordinator is %d, want %d; node 2 is listed: %v", name, got, want, listed)
				}
				<-time.After(silentBrokerShown + time.Millisecond)
			}
		})
	}
}

// While all nodes stop, librdkafka would forget every broker, and the Java client wants the controller among the listed ones.
func TestMetadataListsABrokerAndNamesAListedController(t *testing.T) {
	for _, c := range []struct{ fenced, listed []model.NodeID }{
		{[]model.NodeID{1}, []model.NodeID{2, 3}}, {[]model.NodeID{1, 3}, []model.NodeID{2}}, {[]model.NodeID{1, 2, 3}, []model.NodeID{1}},
	} {
		image := new(meta.Image)
		for id := model.NodeID(1); id <= 3; id++ {
			b := *threeBrokers(t).Brokers.ByID(id)
			b.Fenced, b.Endpoints = slices.Contains(c.fenced, id), []meta.Endpoint{{Listener: "L", Host: "h", Port: 1}}
			var err error
			image, err = image.After([]meta.Record{&meta.RegisterBrokerRecord{Broker: b}}, image.Index+1)
			require.NoError(t, err)
		}
		h := &Handler{Node: 1, ControllerID: func() model.NodeID { return 2 }, FellSilent: timeline.New(1).FellSilent}
		var listed []model.NodeID
		for _, b := range h.reachableBrokers(image, &server.ConnInfo{Listener: "L"}, habits{}) {
			listed = append(listed, b.node)
		}
		if controller := h.controllerID(image); !slices.Equal(listed, c.listed) || !slices.Contains(listed, controller) {
			t.Errorf("with %v fenced: brokers %v, controller %d", c.fenced, listed, controller)
		}
	}
}
