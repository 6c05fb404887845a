package broker

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/release"
)

// self returns what the node reports about itself to the console.
func (b *Broker) self() api.ReportSources {
	started := time.Now()
	return api.ReportSources{
		Started: started, Timeline: b.timeline, Quorum: b.reportQuorum, Store: b.storeReporter(), Remote: b.reportRemote,
		Machine:     func() *nodeinfo.Machine { return b.reportMachine(started) },
		Host:        b.hostPage,
		Process:     b.reportProcess,
		Connections: func(yield func(server.Connection) bool) { b.server.Connections(yield) }, // the server is built later
	}
}

func (b *Broker) reportMachine(started time.Time) *nodeinfo.Machine {
	m := &nodeinfo.Machine{Version: release.Version, Started: started.UnixMilli(), Alarms: b.Alarms()}
	m.StartedBy, m.Lacked = b.config.StartedBy, lackedSettings(b.quorum.Image())
	m.HungNodes, m.StaleNodes = b.cluster.stuckNodes()
	if s := b.disk.CommitStats(); s.Journaling {
		m.Journal = &nodeinfo.Journal{Bytes: s.JournalBytes, Overflows: s.JournalOverflows}
	}
	for _, c := range b.certificates.inUse() {
		if v, _ := c.ValidityAt(time.Now()); v != host.Valid {
			m.Renewals = append(m.Renewals, nodeinfo.Renewal{Reason: c.Explain(v), Remedy: c.Remedy(), Overdue: v >= host.Expired && !c.Optional})
		}
	}
	held := make(map[string]int64)
	m.Unserved = make(map[string][]int32)
	for p := range b.partitions.All() {
		held[p.Directory()] += p.SizeBytes()
		if name := p.Name(); p.State().Leading && errors.Is(p.CheckLeader(model.NoLeaderEpoch), partition.ErrNotLeader) {
			m.Unserved[name.Topic] = append(m.Unserved[name.Topic], int32(name.Partition))
		}
	}
	unopened := maps.Collect(b.partitions.EachOffline)
	m.Unopened = len(unopened)
	for i, a := range m.Alarms {
		_, closed := unopened[model.TopicPartition{Topic: a.Topic, Partition: model.Partition(a.Partition)}]
		m.Alarms[i].Closed = a.Closed || closed && a.Kind == nodeinfo.DamagedReplica
	}
	for _, dir := range b.dirs.All() {
		d := nodeinfo.Disk{Path: dir.Absolute(), LogBytes: held[dir.Absolute()], Full: b.diskOf(dir).Full() != nil}
		d.KafkaFiles = dir.KeepsKafkaFiles()
		if usage, err := b.fs.Usage(dir.Path); err == nil {
			d.TotalBytes, d.FreeBytes = int64(usage.TotalBytes), int64(usage.FreeBytes)
		}
		m.Disks = append(m.Disks, d)
	}
	return m
}

func (b *Broker) reportProcess() *nodeinfo.Load {
	system, syncs := host.This(), b.disk.CommitStats().Took
	return &nodeinfo.Load{
		Cores: system.Cores(min(runtime.GOMAXPROCS(0), runtime.NumCPU())), CPUMillis: system.CPUTime().Milliseconds(),
		MemoryBytes: system.Memory().UsedBytes, MemoryLimitBytes: b.config.Memory.AvailableBytes,
		Fsync: nodeinfo.Latency{Bounds: syncs.Bounds, Counts: syncs.Counts},
	}
}

func (b *Broker) reportQuorum() *nodeinfo.Quorum {
	status, watching := b.quorum.Status(), b.timeline.ServingSince()
	q := &nodeinfo.Quorum{Leader: int32(status.Leader), Heard: max(0, b.member.Heard().UnixMilli())}
	for _, v := range status.Voters {
		q.Voters = append(q.Voters, int32(v.Node))
	}
	// Events that the node replayed while it caught up have the time of the replay, so they are left out.
	seenLive := func(events []host.Event) (seen []nodeinfo.Event) {
		for _, e := range events {
			if at := e.Time.UnixMilli(); watching > 0 && at > watching {
				seen = append(seen, nodeinfo.Event{Node: e.Node, Time: at})
			}
		}
		return seen
	}
	dropouts, controllers := b.turnover.Events()
	q.Dropouts, q.Controllers = seenLive(dropouts), seenLive(controllers)
	return q
}

// reservedDiskShare is the fraction of a disk (1/20) that the balancer leaves free.
const reservedDiskShare = 20

// loadReport returns what this node stores, and how much of it consumers have fetched.
func (b *Broker) loadReport() *balance.Report {
	r := &balance.Report{FreeBytes: -1, Topics: make(map[string]balance.TopicReport)}
	if usage, err := b.fs.Usage(b.dir.Path); err == nil {
		r.FreeBytes = max(0, int64(usage.FreeBytes)-int64(usage.TotalBytes)/reservedDiskShare)
	}
	for p := range b.partitions.All() {
		name := p.Name()
		t := r.Topics[name.Topic]
		if t.Bytes == nil {
			t.Bytes = make(map[model.Partition]int64)
		}
		t.Bytes[name.Partition] = p.SizeBytes()
		r.Topics[name.Topic] = t
	}
	for _, counts := range b.handler.Stats().Topics {
		if t, ok := r.Topics[counts.Topic]; ok {
			t.Out = counts.BytesOut
			r.Topics[counts.Topic] = t
		}
	}
	return r
}

// handleLoadReport serves membership.KindLoadReport for the balancer.
func (b *Broker) handleLoadReport() ([]byte, error) {
	if !started(b.ready) {
		return nil, fmt.Errorf("node %d is still starting", b.config.NodeID)
	}
	return json.Marshal(b.loadReport())
}
