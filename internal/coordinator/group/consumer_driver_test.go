package group

import (
	"cmp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// newConsumerDriver has a topic "t", and assigns at once unless the settings say otherwise.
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
	d.t.Helper()
	image, err := d.s.image.After(records, d.s.image.Index+1)
	if err != nil {
		d.t.Fatal(err)
	}
	d.s.Observe(image)
}

func idOfTopic(name string) (id model.TopicID) {
	copy(id[:], name)
	return id
}

// grow creates a topic, or adds partitions to it.
func (d *driver) grow(name string, more int) {
	d.t.Helper()
	records, first := []meta.Record{&meta.TopicRecord{ID: idOfTopic(name), Name: name}}, 0
	if t := d.s.image.Topics.ByName(name); t != nil {
		records, first = nil, len(t.Partitions)
	}
	for i := range more {
		one := []model.NodeID{1}
		records = append(records, &meta.PartitionRecord{Topic: idOfTopic(name), Index: model.Partition(first + i), Partition: meta.Partition{Replicas: one, ISR: one, Leader: 1}})
	}
	d.metadata(records...)
}

// reader is a client of KIP-848 in group "g". It does at once what an answer says, and reports that
// with its next heartbeat.
type reader struct {
	id, instance, pattern string
	topics                []string
	epoch, interval       int32
	owned                 holdings
}

func newReader(id string) *reader { return &reader{id: id, topics: []string{"t"}} }

func (m *reader) request() *kmsg.ConsumerGroupHeartbeatRequest {
	r := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: "g", MemberID: m.id, MemberEpoch: m.epoch, InstanceID: instancePointer(m.instance), RebalanceTimeoutMillis: 20_000,
		SubscribedTopicNames: m.topics, SubscribedTopicRegex: &m.pattern, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	for _, t := range m.owned.byTopic() {
		r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t[0].Topic, Partitions: t.numbers()})
	}
	return r
}

// exchange sends a heartbeat as the shell does. Topics whose name begins with "x" are hidden.
func (d *driver) exchange(r *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	d.t.Helper()
	for h := (ConsumerHeartbeat{Request: r}); ; {
		got := send(d, func(err error) any { return consumerResponse(r, "", reply{err: err}) },
			func(w *waiter) outcome { return d.s.ConsumerHeartbeat(d.now, w, h) }).now()
		pattern, again := got.(Unmatched)
		if !again {
			return got.(*kmsg.ConsumerGroupHeartbeatResponse)
		}
		h.Match, _ = MatchTopics(d.t.Context(), d.s.image, string(pattern), func(topic string) bool { return topic[0] != 'x' })
	}
}

func (m *reader) beat(d *driver) int16 {
	d.t.Helper()
	resp := d.exchange(m.request())
	if resp.ErrorCode == 0 {
		m.epoch, m.interval, m.owned = resp.MemberEpoch, resp.HeartbeatIntervalMillis, nil
		for _, t := range cmp.Or(resp.Assignment, new(kmsg.ConsumerGroupHeartbeatResponseAssignment)).Topics {
			m.owned = m.owned.with(t.TopicID, t.Partitions, 0)
		}
	}
	return resp.ErrorCode
}

// has beats, and expects a number of partitions.
func (m *reader) has(d *driver, want int) {
	d.t.Helper()
	code(d.t, m.beat(d), nil)
	if len(m.owned) != want {
		d.t.Fatalf("%s has %v, want %d partitions", m.id, m.owned.numbers(), want)
	}
}

func (m *reader) leave(d *driver, epoch int32) {
	d.t.Helper()
	m.epoch = epoch
	m.has(d, 0)
}

func (m *reader) commit(d *driver, epoch int32, h held) int16 {
	d.t.Helper()
	r := commitRequest(9, m.id, epoch, "t", 1)
	r.Topics[0].TopicID, r.Topics[0].Partitions[0].Partition = h.Topic, int32(h.Index)
	return d.commitWith(r)
}

func (d *driver) converge(all ...*reader) {
	d.t.Helper()
	for range 4 {
		for _, m := range all {
			code(d.t, m.beat(d), nil)
		}
	}
	d.is(Consumer, "Stable")
}

func (d *driver) is(kind Type, state string) {
	d.t.Helper()
	if g := d.s.groups["g"].membership().summary(); g.Type != kind || g.State != state {
		d.t.Fatalf("the group is %s and %s, want %s and %s", g.Type, g.State, kind, state)
	}
}

// caused expects the causes of the group's last changes, and returns the first of them.
func (d *driver) caused(want ...history.Cause) history.Change {
	d.t.Helper()
	all := d.s.historyOf("g").Changes()
	last := all[max(len(all)-len(want), 0):]
	if !slices.EqualFunc(last, want, func(c history.Change, cause history.Cause) bool { return c.Cause == cause }) {
		d.t.Fatalf("changes are %+v, want %v at their end", all, want)
	}
	return last[0]
}

// compactLog drops the records before an index that another one before it replaces, and the
// tombstones among the first so many.
func (d *driver) compactLog(before, tombstones int) {
	last := make(map[string]int)
	for i, r := range d.log[:before] {
		last[string(r.Key)] = i
	}
	var kept []coordinator.Record
	for i, r := range d.log {
		if i >= before || last[string(r.Key)] == i && (r.Value != nil || i >= tombstones) {
			kept = append(kept, r)
		}
	}
	d.log = kept
}

func (d *driver) shareBeat(id string, epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	d.t.Helper()
	r := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "s", MemberID: id, MemberEpoch: epoch}
	if epoch == joinEpoch {
		r.SubscribedTopicNames = []string{"t"}
	}
	return send(d, func(err error) *kmsg.ShareGroupHeartbeatResponse { return shareResponse(r, reply{err: err}) },
		func(w *waiter) outcome { return d.s.ShareHeartbeat(d.now, w, Client{}, r) }).now()
}

// everyRecord has one of each kind of consumer and share groups.
func everyRecord(t testing.TB) []coordinator.Record {
	d := newConsumerDriver(t, 2)
	d.classicOwner(0, 1)
	(&reader{id: "a", pattern: "t"}).has(d, 0)
	d.shareBeat("a", 0)
	d.advance(historyDelay)
	return d.log
}
