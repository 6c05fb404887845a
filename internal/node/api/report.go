package api

import (
	"iter"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/timeline"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/security/acl"
)

// ReportSources is what a node's report needs in addition to the other services. None of it contacts another node.
type ReportSources struct {
	Started     time.Time
	Timeline    *timeline.Timeline
	Machine     func() *nodeinfo.Machine
	Host        func() host.Page
	Process     func() *nodeinfo.Load // without the latency of requests
	Quorum      func() *nodeinfo.Quorum
	Connections iter.Seq[server.Connection]
	// Store and Remote return nil where there is nothing to report.
	Store  func() *nodeinfo.Store
	Remote func(*partition.Partition) *nodeinfo.Remote
}

// report answers chronik's tagged field of DescribeCluster. What the client may not see is left out without recording a
// denial, because a console asks every few seconds.
func (c call) report(q nodeinfo.Request) *nodeinfo.Report {
	r := &nodeinfo.Report{
		Node: int32(c.h.Node), Time: time.Now().UnixMilli(), Index: c.image.Index, Led: c.h.ControllerID() != model.NoNode,
		Watching: c.h.Report.Timeline.ServingSince(), Limited: !c.hasRight(acl.Describe, acl.Cluster, acl.ClusterName),
		Uncoordinated: c.uncoordinated(),
	}
	if q.Layout {
		r.Layout = c.reportLayout(q, r.Limited)
	}
	if q.Logs {
		r.Logs = c.reportLogs(q, r.Limited)
	}
	if q.Rights != nil {
		r.Rights = c.reportRights(q.Rights)
	}
	if r.Limited {
		return r
	}
	r.NoMirrors = c.image.Mirrors.Len() == 0
	if q.Machine {
		r.Machine = c.reportMachine()
		r.Discards = slices.DeleteFunc(c.h.Shares.Discards(), func(d nodeinfo.Discards) bool {
			return !c.hasRight(acl.Describe, acl.Group, d.Group)
		})
	}
	if q.Host && c.hasRight(acl.DescribeConfigs, acl.Cluster, acl.ClusterName) {
		r.Host = new(c.h.Report.Host())
	}
	if q.Traffic {
		r.Traffic = c.reportTraffic(q)
	}
	if q.Load {
		r.Load = c.reportLoad()
	}
	if q.Throttle && c.hasRight(acl.DescribeConfigs, acl.Cluster, acl.ClusterName) {
		if rate, topics := throttle.InForce(c.image); topics > 0 {
			r.Throttle = &nodeinfo.Throttle{BytesPerSecond: rate, Topics: topics}
		}
	}
	if q.Stalls {
		r.Stalls = c.reportStalls(q)
	}
	if q.Store {
		r.Store = c.reportStore()
	}
	if q.Connections != nil {
		r.Connections = c.reportConnections(q.Connections)
	}
	if q.Changes > 0 {
		r.Changes = c.reportChanges(q.Changes)
	}
	return r
}

// reportBytes estimates the memory that building a report takes.
func (c call) reportBytes(q nodeinfo.Request) (n int64) {
	if q.Layout || q.Logs && !q.Moving {
		for _, t := range c.reportedTopics(q) {
			if !q.Short || q.Logs || isShort(t, c.image.Brokers) {
				n += 2 * topicMetadataBytes(t) // as structures, and as JSON
			}
		}
	}
	if q.Traffic {
		n += int64(c.image.Topics.Len()) * topicBytes
	}
	if q.Connections != nil && c.hasRight(acl.Describe, acl.Cluster, acl.ClusterName) {
		n += int64(q.Connections.Bound()) * connectionBytes
	}
	return n + int64(min(max(q.Changes, 0), change.HistoryMax))*2*change.ValueBytesMax
}

// reportedTopics returns the requested topics that the client may describe.
func (c call) reportedTopics(q nodeinfo.Request) []*meta.Topic {
	topics := []*meta.Topic{c.image.Topics.ByName(q.Topic)}
	if q.Topic == "" {
		topics = c.image.Topics.Sorted()
	}
	return slices.DeleteFunc(topics, func(t *meta.Topic) bool { return t == nil || !c.hasRight(acl.Describe, acl.Topic, t.Name) })
}

func (c call) reportLayout(q nodeinfo.Request, limited bool) *nodeinfo.Layout {
	l := &nodeinfo.Layout{ClusterID: c.image.ClusterID}
	for _, b := range c.image.Brokers.Sorted() {
		n := nodeinfo.Node{
			ID: int32(b.ID), Rack: b.Rack, Fenced: b.Fenced, Cordoned: c.image.Cordoned(b.ID), Since: c.h.Report.Timeline.Node(b.ID),
			ControllerOnly: b.ControllerOnly(),
		}
		if e, ok := c.h.endpoint(c.image, b, c.Conn); ok {
			n.Address = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
		}
		l.Nodes = append(l.Nodes, n)
	}
	visible := c.reportedTopics(q)
	for _, t := range visible {
		if !q.Short || isShort(t, c.image.Brokers) {
			l.Topics = append(l.Topics, c.reportTopic(t, limited))
		}
	}
	if !limited {
		l.Quorum = c.h.Report.Quorum()
		if q.Topic == "" {
			l.Hidden = c.image.Topics.Len() - len(visible)
		}
	}
	return l
}

// isShort reports whether a replica of the topic is out of sync or lost.
func isShort(t *meta.Topic, brokers meta.Brokers) bool {
	for i := range t.Partitions {
		if p := &t.Partitions[i]; len(p.CaughtUpISR(brokers)) < len(p.Replicas) {
			return true
		}
	}
	return false
}

// reportMachine keeps only the kind of an alarm about a topic that the client may not describe.
func (c call) reportMachine() *nodeinfo.Machine {
	m := c.h.Report.Machine()
	maps.DeleteFunc(m.Unserved, func(topic string, _ []int32) bool { return !c.hasRight(acl.Describe, acl.Topic, topic) })
	m.Alarms = append([]nodeinfo.Alarm{}, m.Alarms...)
	for i, a := range m.Alarms {
		if a.Topic != "" && !c.hasRight(acl.Describe, acl.Topic, a.Topic) {
			m.Alarms[i] = nodeinfo.Alarm{
				Kind: a.Kind, Reason: "It is about a topic that this user may not describe.", Remedy: "Ask again with DESCRIBE on all topics.",
			}
		}
	}
	return m
}

func (c call) reportTopic(t *meta.Topic, limited bool) nodeinfo.Topic {
	out := nodeinfo.Topic{Name: t.Name, ID: t.ID.String(), Internal: t.Internal, Partitions: make([]nodeinfo.Partition, len(t.Partitions))}
	layers := c.h.topicLayers(c.image, t)
	setting, _ := layers.TopicSetting("remote.storage.enable")
	out.Tiered = setting.Value == "true"
	out.WasMirrored = t.Mirror != nil
	if m := t.Mirror; m != nil && m.Name != "" {
		out.Mirror = &nodeinfo.Mirror{Name: m.Name, Phase: m.Phase.String(), ReadOnly: t.ReadOnly()}
	}
	setting, _ = layers.TopicSetting("min.insync.replicas")
	minISR, _ := strconv.Atoi(setting.Value) // 0 is unknown
	if c.hasRight(acl.DescribeConfigs, acl.Topic, t.Name) {
		out.MinISR = minISR
	}
	for i := range t.Partitions {
		p, to := &t.Partitions[i], &out.Partitions[i]
		to.Leader, to.Replicas, to.Marks = int32(p.Leader), fromNodeIDs(p.Replicas), c.h.Report.Timeline.Partition(t.ID, model.Partition(i))
		to.ISR = fromNodeIDs(p.CaughtUpISR(c.image.Brokers))
		to.Lost = fromNodeIDs(p.Lost)
		out.Tiered = out.Tiered || t.RemoteOf(model.Partition(i)).Exists()
		out.WasTiered = out.WasTiered || t.RemoteOf(model.Partition(i)).Generation > 0
		live := len(to.ISR)
		for _, id := range offlineReplicas(c.image, p) {
			if slices.Contains(to.ISR, int32(id)) {
				live--
			}
		}
		oneRack := p.NeedsTwoRacks(c.image.Brokers, minISR) && c.image.Brokers.InOneRack(p.ISR)
		to.UnderMinISR = p.Leader != model.NoNode && (oneRack || live < min(minISR, len(p.Target()), p.ReplicaCount()))
		if limited {
			to.Moving = nodeinfo.Since{}
		} else {
			to.Adding, to.Removing = fromNodeIDs(p.Adding), fromNodeIDs(p.Removing)
		}
	}
	return out
}

// reportLogs describes the partitions that this node leads.
func (c call) reportLogs(q nodeinfo.Request, limited bool) (logs []nodeinfo.Log) {
	for _, t := range c.reportedTopics(q) {
		for i := range t.Partitions {
			if placed := &t.Partitions[i]; placed.Leader != c.h.Node || q.Moving && (limited || !placed.Reassigning()) {
				continue
			}
			if p := c.h.Partitions.Get(model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}); p != nil {
				logs = append(logs, c.reportLog(p, limited))
			}
		}
	}
	return logs
}

func (c call) reportLog(p *partition.Partition, limited bool) nodeinfo.Log {
	name, o := p.Name(), p.Offsets()
	log := nodeinfo.Log{
		Topic: name.Topic, Partition: int32(name.Partition), Epoch: int32(p.State().LeaderEpoch), Start: int64(o.Start),
		End: int64(o.HighWatermark),
	}
	if limited {
		return log
	}
	log.Bytes, log.Remote, log.Lag = new(p.SizeBytes()), c.h.Report.Remote(p), make(map[int32]int64)
	for _, f := range p.Followers(nil) {
		if f.Known {
			log.Lag[int32(f.Node)] = int64(max(0, o.End-max(f.End, o.LocalStart)))
		}
	}
	return log
}

// reportStore withholds the errors, which may name any partition, unless the client may describe all topics.
func (c call) reportStore() *nodeinfo.Store {
	s := c.h.Report.Store()
	if s == nil {
		return nil
	}
	for _, f := range [...]*nodeinfo.Failure{s.Failure, s.Doubt, s.EvictionFailure, s.Damaged, s.Unrecoverable, s.PointFailure, s.SweepFailure} {
		if f != nil && c.aclsEnforced && len(c.reportedTopics(nodeinfo.Request{})) < c.image.Topics.Len() {
			f.Error = "the node's log has the error; showing it here needs DESCRIBE on all topics"
		}
	}
	return s
}

// reportStalls lists the stalled followers of the partitions that this node leads.
func (c call) reportStalls(q nodeinfo.Request) (stalls []nodeinfo.Stall) {
	for _, t := range c.reportedTopics(q) {
		for i := range t.Partitions {
			if placed := &t.Partitions[i]; placed.Leader != c.h.Node || len(placed.ISR)-len(placed.Lost) == len(placed.Replicas) {
				continue
			}
			p := c.h.Partitions.Get(model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)})
			if p == nil {
				continue
			}
			for _, f := range p.Followers(nil) {
				if !f.Stalled.IsZero() {
					stalls = append(stalls, nodeinfo.Stall{
						Topic: t.Name, Partition: int32(i), Node: int32(f.Node), Since: f.Stalled.UnixMilli(),
					})
				}
			}
		}
	}
	return stalls
}

func (c call) reportTraffic(q nodeinfo.Request) *nodeinfo.Traffic {
	topics, all := c.h.topics.stats()
	t := &nodeinfo.Traffic{Started: c.h.Report.Started.UnixMilli(), Total: all.counts(), Topics: []nodeinfo.Counts{}}
	if q.History {
		t.History = c.h.trafficHistory.all()
	}
	for _, s := range topics {
		if s.BytesIn+s.BytesOut > 0 && c.hasRight(acl.Describe, acl.Topic, s.Topic) {
			t.Topics = append(t.Topics, s.counts())
		}
	}
	return t
}

func (c call) reportLoad() *nodeinfo.Load {
	l, produce, fetch := c.h.Report.Process(), c.h.requests[kmsg.Produce].latency.Snapshot(), c.h.fetchWork.Snapshot()
	l.Started = c.h.Report.Started.UnixMilli()
	l.Produce = nodeinfo.Latency{Bounds: produce.Bounds, Counts: produce.Counts}
	l.Fetch = nodeinfo.Latency{Bounds: fetch.Bounds, Counts: fetch.Counts}
	return l
}

// reportedBytesMax bounds the text of the changes in a report. Ordinary changes take a fifth of it.
const reportedBytesMax = 512 << 10

// reportChanges returns the newest changes that the client may see. The caller has checked DESCRIBE on the cluster.
func (c call) reportChanges(limit int) (shown []nodeinfo.Change) {
	room, names := reportedBytesMax, sync.OnceValue(c.newNameFilter)
	for _, e := range c.h.Changes() {
		facts, visible := e.Facts(), true
		if c.aclsEnforced {
			facts, visible = e.FilterNames(func(text string) string { return names().text(text) }).VisibleFacts(c.hasRight)
		}
		if !visible {
			continue
		}
		shown = append(shown, nodeinfo.Change{
			Node: int32(c.h.Node), Time: e.Time.UnixMilli(), What: e.Action, Facts: facts,
			Principal: e.Principal, Client: e.ClientID, Address: e.Address,
		})
		for _, a := range e.Attrs() {
			room -= len(a.Value.String())
		}
		if len(shown) == limit || room <= 0 {
			break
		}
	}
	return shown
}
