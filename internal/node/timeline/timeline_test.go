package timeline

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// One partition's ISR shrinks and it goes offline, as node 1 sees it. The time is the number of the step.
func TestTimesAreThoseOfTheChanges(t *testing.T) {
	type (
		marks = nodeinfo.Marks
		since = nodeinfo.Since
		nodes = []model.NodeID
	)
	line, image, id := New(1), new(meta.Image), model.TopicID{1}
	f := func(step int64, want marks, records ...meta.Record) {
		t.Helper()
		next, _, err := image.Apply(records, uint64(step))
		require.NoError(t, err)
		line.Apply(time.UnixMilli(step), meta.Diff(image, next), next)
		image = next
		if got := line.Partition(id, 0); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	isr := func(members ...model.NodeID) meta.Record { return &meta.PartitionChangeRecord{Topic: id, ISR: members} }
	elect := func(n model.NodeID) meta.Record {
		return &meta.PartitionChangeRecord{Topic: id, Elect: true, Leader: n}
	}

	f(1, marks{OutOfSync: since{Time: 1, OrEarlier: true}, Shrunk: 1},
		&meta.RegisterBrokerRecord{ID: 1, Epoch: 1}, &meta.TopicRecord{ID: id, Name: "a"},
		&meta.PartitionRecord{Topic: id, Replicas: nodes{2, 3, 4}, ISR: nodes{2, 3}, Leader: 2})
	f(2, marks{}, isr(2, 3, 4))
	f(3, marks{OutOfSync: since{Time: 3}, Shrunk: 3}, isr(2, 3))
	f(4, marks{OutOfSync: since{Time: 3}, Shrunk: 4}, isr(2))
	f(5, marks{OutOfSync: since{Time: 3}, Shrunk: 4, Offline: since{Time: 5}}, elect(model.NoNode))
	f(6, marks{Elected: 6}, elect(2), isr(2, 3, 4))
	f(7, marks{Elected: 6}, &meta.BrokerChangeRecord{ID: 1, Epoch: 1, Fenced: true})
	f(8, marks{OutOfSync: since{Time: 8, OrEarlier: true}, Shrunk: 8}, elect(3), isr(3, 4))
	f(9, marks{}, &meta.RemoveTopicRecord{ID: id}, &meta.BrokerChangeRecord{ID: 1, Epoch: 1})
	if line.ServingSince() != 9 || line.Node(1).Time != 9 {
		t.Errorf("it watches since %d, and is back since %v", line.ServingSince(), line.Node(1))
	}
}
