package partition

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// laggingFollower plays node 2, which is out of sync with a leader of 100 records. Time is virtual, and
// replica.lag.time.max.ms is 30 s.
type laggingFollower struct {
	*node
	p      *Partition
	stream replica.Stream
}

func withLaggingFollower(t *testing.T, name string, scenario func(*laggingFollower)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, vfs.NewMem())
			n.startDisk()
			n.apply(&meta.RegisterBrokerRecord{ID: 1, Epoch: 1},
				&meta.RegisterBrokerRecord{ID: 2, Epoch: 1})
			n.apply(&meta.TopicRecord{ID: topicID, Name: "t"}, &meta.PartitionRecord{
				Topic: topicID, Replicas: []model.NodeID{self, 2}, ISR: []model.NodeID{self}, Leader: self,
			})
			l := &laggingFollower{node: n, p: n.partition(), stream: replica.Stream{BrokerEpoch: 1}}
			for range 100 {
				n.append(l.p, AcksLeader, "a")
			}
			scenario(l)
		})
	})
}

// beginStream starts a stream with an empty log at an offset.
func (l *laggingFollower) beginStream(at model.Offset) {
	l.stream.Number++
	l.p.Streams.Receive(2, replica.Message{Kind: replica.Position, Stream: l.stream, Start: at, End: at, LastEpoch: model.NoLeaderEpoch}, nil)
	l.acknowledges(at)
}

func (l *laggingFollower) acknowledges(end model.Offset) {
	l.p.Streams.Receive(2, replica.Message{Kind: replica.Ack, Stream: l.stream, End: end}, nil)
}

// sendBatch has the leader send one batch, and returns its end.
func (l *laggingFollower) sendBatch() model.Offset {
	l.t.Helper()
	o, ok := l.p.Streams.Next(NextFor{Follower: 2, BytesMax: 1})
	if !ok {
		l.t.Fatal("nothing is sent")
	}
	return o.End
}

func (l *laggingFollower) after(seconds int, stalled bool) {
	l.t.Helper()
	<-time.After(time.Duration(seconds) * time.Second)
	if since := l.p.Followers(nil)[0].Stalled; since.IsZero() == stalled {
		l.t.Fatalf("stalled since %v at %v; want stalled: %v", since, time.Now(), stalled)
	}
}

func TestFollowersThatAreStalled(t *testing.T) {
	withLaggingFollower(t, "never asks", func(l *laggingFollower) {
		l.after(29, false)
		l.after(1, true)
		l.beginStream(0)
		l.acknowledges(l.sendBatch())
		l.after(0, false)
	})
	withLaggingFollower(t, "does not acknowledge", func(l *laggingFollower) {
		l.beginStream(0)
		l.sendBatch()
		l.after(30, true)
	})
	withLaggingFollower(t, "refuses and asks again", func(l *laggingFollower) {
		for range 35 {
			l.beginStream(0)
			l.sendBatch()
			<-time.After(time.Second)
		}
		l.beginStream(0)
		l.after(0, true)
	})
	withLaggingFollower(t, "only follows the leader's start", func(l *laggingFollower) {
		for start := range model.Offset(40) {
			require.NoError(l.t, l.p.log().AdvanceStart(start))
			l.beginStream(start)
			l.sendBatch()
			<-time.After(time.Second)
		}
		l.after(0, true)
	})
	withLaggingFollower(t, "starts over again and again", func(l *laggingFollower) {
		for range 40 {
			l.beginStream(0)
			l.acknowledges(l.sendBatch())
			<-time.After(time.Second)
		}
		l.after(0, true)
	})
	withLaggingFollower(t, "is sent nothing by a leader that sends to nobody", func(l *laggingFollower) {
		l.beginStream(0)
		l.after(30, true)
	})
}

func TestFollowersThatAreNotStalled(t *testing.T) {
	withLaggingFollower(t, "slow, and starts over once", func(l *laggingFollower) {
		for range 2 {
			l.beginStream(0)
			for range 10 {
				end := l.sendBatch()
				l.after(20, false)
				l.acknowledges(end)
			}
		}
	})
	withLaggingFollower(t, "waits behind other partitions for a throttle", func(l *laggingFollower) {
		l.beginStream(0)
		l.sendBatch() // lost with its connection
		l.beginStream(0)
		for range 30 {
			l.set.catchUpTraffic.Store(time.Now().UnixNano())
			l.after(10, false)
		}
		l.sendBatch()
		l.after(1, false)
	})
	withLaggingFollower(t, "down, and just back", func(l *laggingFollower) {
		l.after(60, true)
		l.apply(&meta.RegisterBrokerRecord{ID: 2, Epoch: 2, Fenced: true})
		l.after(3600, false)
		l.apply(&meta.RegisterBrokerRecord{ID: 2, Epoch: 3})
		l.after(29, false)
	})
}
