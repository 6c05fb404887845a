package broker

import (
	"time"

	"github.com/chronik/chronik/internal/api"
	"github.com/chronik/chronik/internal/doctor/host"
	"github.com/chronik/chronik/internal/nodeinfo"
	"github.com/chronik/chronik/internal/release"
)

// self is what the node tells the console about itself.
func (b *Broker) self() api.Self {
	started := time.Now()
	return api.Self{
		Started: started, Timeline: b.timeline, Quorum: b.reportQuorum,
		Machine: func() *nodeinfo.Machine { return b.reportMachine(started) },
	}
}

func (b *Broker) reportMachine(started time.Time) *nodeinfo.Machine {
	m := &nodeinfo.Machine{Version: release.Version, Started: started.UnixMilli()}
	held := make(map[string]int64)
	for p := range b.partitions.All() {
		held[p.Directory()] += p.SizeBytes()
	}
	for range b.partitions.EachOffline { //nolint:errcheck // they are only counted
		m.Unopened++
	}
	for _, dir := range b.dirs.All() {
		d := nodeinfo.Disk{Path: dir.Absolute(), LogBytes: held[dir.Absolute()], Full: b.diskOf(dir).Full() != nil}
		if usage, err := b.fs.Usage(dir.Path); err == nil {
			d.TotalBytes, d.FreeBytes = int64(usage.TotalBytes), int64(usage.FreeBytes)
		}
		m.Disks = append(m.Disks, d)
	}
	return m
}

func (b *Broker) reportQuorum() *nodeinfo.Quorum {
	status, watching := b.quorum.Status(), b.timeline.Watching()
	q := &nodeinfo.Quorum{Leader: int32(status.Leader), Heard: max(0, b.member.Heard().UnixMilli())}
	for _, v := range status.Voters {
		q.Voters = append(q.Voters, int32(v.Node))
	}
	// What the node learned while it caught up has the time of that, and not its own.
	witnessed := func(events []host.Event) (seen []nodeinfo.Event) {
		for _, e := range events {
			if at := e.Time.UnixMilli(); watching > 0 && at > watching {
				seen = append(seen, nodeinfo.Event{Node: e.Node, Time: at})
			}
		}
		return seen
	}
	dropouts, controllers := b.turnover.Events()
	q.Dropouts, q.Controllers = witnessed(dropouts), witnessed(controllers)
	return q
}
