package group

import (
	"cmp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// newConsumerDriver returns a driver with a topic "t". pairs are names and values of settings. By default, assignments are
// computed without delay.
func newConsumerDriver(t testing.TB, partitions int, pairs ...string) *driver {
	t.Helper()
	d := newDriver(t, func(c *Config) {
		c.Static = map[string]string{"group.consumer.assignment.interval.ms": "0", "group.share.assignment.interval.ms": "0"}
		for pair := range slices.Chunk(pairs, 2) {
			c.Static[pair[0]] = pair[1]
		}
	})
	d.metadata(&meta.VersionRecord{Version: meta.Newest}, &meta.ClusterRecord{ID: "c"})
	d.grow("t", partitions)
	return d
}

func (d *driver) metadata(records ...meta.Record) {
	d.T.Helper()
	image, err := d.M.image.After(records, d.M.image.Index+1)
	require.NoError(d.T, err)
	d.M.Observe(image)
}

func idOfTopic(name string) (id model.TopicID) {
	copy(id[:], name)
	return id
}

// grow creates a topic, or adds partitions to it.
func (d *driver) grow(name string, more int) {
	d.T.Helper()
	records, first := []meta.Record{&meta.TopicRecord{ID: idOfTopic(name), Name: name}}, 0
	if t := d.M.image.Topics.ByName(name); t != nil {
		records, first = nil, len(t.Partitions)
	}
	for i := range more {
		one := []model.NodeID{1}
		records = append(records, &meta.PartitionRecord{
			Topic: idOfTopic(name), Index: model.Partition(first + i), Replicas: one, ISR: one, Leader: 1,
		})
	}
	d.metadata(records...)
}

// consumerClient is a KIP-848 consumer in group "g". It applies an assignment at once, and reports it in its next
// heartbeat.
type consumerClient struct {
	id, instance, pattern string
	topics                []string
	epoch, interval       int32
	owned                 partitionSet
}

func newConsumerClient(id string) *consumerClient {
	return &consumerClient{id: id, topics: []string{"t"}}
}

func (m *consumerClient) request() *kmsg.ConsumerGroupHeartbeatRequest {
	r := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: "g", MemberID: m.id, MemberEpoch: m.epoch, InstanceID: nullIfEmpty(m.instance), RebalanceTimeoutMillis: 20_000,
		SubscribedTopicNames: m.topics, SubscribedTopicRegex: &m.pattern, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	for _, t := range m.owned.byTopic() {
		r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t[0].Topic, Partitions: t.numbers()})
	}
	return r
}

// consumerHeartbeat sends a heartbeat as package service does. Topics whose name begins with "x" are hidden.
func (d *driver) consumerHeartbeat(r *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	d.T.Helper()
	for h := (ConsumerHeartbeat{Request: r}); ; {
		got := send[any](d, r, func(w *waiter) outcome { return d.M.ConsumerHeartbeat(d.Now, w, h) }).Get()
		pattern, again := got.(Unmatched)
		if !again {
			return got.(*kmsg.ConsumerGroupHeartbeatResponse)
		}
		h.Match, _ = MatchTopics(d.T.Context(), d.M.image, string(pattern), func(topic string) bool { return topic[0] != 'x' })
	}
}

func (m *consumerClient) beat(d *driver) int16 {
	d.T.Helper()
	resp := d.consumerHeartbeat(m.request())
	if resp.ErrorCode == 0 {
		m.epoch, m.interval, m.owned = resp.MemberEpoch, resp.HeartbeatIntervalMillis, nil
		for _, t := range cmp.Or(resp.Assignment, new(kmsg.ConsumerGroupHeartbeatResponseAssignment)).Topics {
			m.owned = m.owned.with(t.TopicID, t.Partitions, 0)
		}
	}
	return resp.ErrorCode
}

// has sends a heartbeat, and expects a number of partitions.
func (m *consumerClient) has(d *driver, want int) {
	d.T.Helper()
	wantCode(d.T, m.beat(d), nil)
	if len(m.owned) != want {
		d.T.Fatalf("%s has %v, want %d partitions", m.id, m.owned.numbers(), want)
	}
}

func (m *consumerClient) leave(d *driver, epoch int32) {
	d.T.Helper()
	m.epoch = epoch
	m.has(d, 0)
}

func (m *consumerClient) commit(d *driver, epoch int32, h ownedPartition) int16 {
	d.T.Helper()
	r := commitRequest(9, m.id, epoch, "t", 1)
	r.Topics[0].TopicID, r.Topics[0].Partitions[0].Partition = h.Topic, int32(h.Index)
	return d.commitWith(r)
}

func (d *driver) converge(all ...*consumerClient) {
	d.T.Helper()
	for range 4 {
		for _, m := range all {
			wantCode(d.T, m.beat(d), nil)
		}
	}
	d.wantTypeAndState(Consumer, "Stable")
}

func (d *driver) wantTypeAndState(kind Type, state string) {
	d.T.Helper()
	if g := d.M.groups["g"].membership().summary(); g.Type != kind || g.State != state {
		d.T.Fatalf("the group is %s and %s, want %s and %s", g.Type, g.State, kind, state)
	}
}

// wantCauses expects the causes of the group's last changes, and returns the first of them.
func (d *driver) wantCauses(want ...history.Cause) history.Change {
	d.T.Helper()
	all := d.M.historyOf("g").Changes()
	last := all[max(len(all)-len(want), 0):]
	if !slices.EqualFunc(last, want, func(c history.Change, cause history.Cause) bool { return c.Cause == cause }) {
		d.T.Fatalf("changes are %+v, want %v at their end", all, want)
	}
	return last[0]
}

func (d *driver) shareHeartbeat(id string, epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	d.T.Helper()
	r := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "s", MemberID: id, MemberEpoch: epoch}
	if epoch == joinEpoch {
		r.SubscribedTopicNames = []string{"t"}
	}
	return send[*kmsg.ShareGroupHeartbeatResponse](d, r, func(w *waiter) outcome { return d.M.ShareHeartbeat(d.Now, w, Client{}, r) }).Get()
}

// everyRecord returns a record of each kind that consumer groups and share groups write.
func everyRecord(t testing.TB) []coordinator.Record {
	d := newConsumerDriver(t, 2)
	d.classicOwner(0, 1)
	(&consumerClient{id: "a", pattern: "t"}).has(d, 0)
	d.shareHeartbeat("a", 0)
	d.Advance(historyDelay)
	return d.Log
}
